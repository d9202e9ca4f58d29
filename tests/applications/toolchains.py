"""Runs Go and Maven for test_go.py and test_java.py."""

import os
import subprocess
from pathlib import Path

from cluster import binary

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
