"""Builds and runs the clients in Go, Java and Rust."""

import os
import shutil
import subprocess
from pathlib import Path

from cluster import binary
from programs import program

ROOT = Path(__file__).resolve().parents[2]
# The first run on a machine downloads and compiles the SDKs.
TIMEOUT_S = 900


def run(folder: Path, *command: str | Path, **variables: str) -> str:
    """What a command prints, which has to succeed."""
    finished = subprocess.run(
        command,
        cwd=folder,
        env=os.environ | {"MERIDIAN_BIN": str(binary())} | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=TIMEOUT_S,
    )
    assert finished.returncode == 0, finished.stdout
    return finished.stdout


def under_meridian_test(folder: Path, *command: str | Path, **variables: str) -> str:
    """The same under `meridian test`, which fails if its clusters get no KMS call."""
    printed = run(folder, binary(), "test", "--profile", "instant", "--", *command, **variables)
    assert "your application survives" in printed
    return printed


def go_stories_with_stubs(root: Path) -> Path:
    """A copy of tests/go with generated stubs."""
    program("go")
    (root / "clients").symlink_to(ROOT / "clients")
    shutil.copytree(ROOT / "proto", root / "proto")
    stories = root / "tests/go"
    shutil.copytree(ROOT / "tests/go", stories, ignore=shutil.ignore_patterns("gen"))
    run(stories, program("buf"), "generate")
    return stories


def rust_example(name: str) -> Path:
    path = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "debug/examples" / name
    assert path.exists(), f"run `cargo build --example {name}`"
    return path
