"""The programs that these tests need besides those in requirements.txt."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from install import IS_CI, TARGET

MACOS = "aarch64-apple-darwin"
# The conda-forge packages of each tool.
CONDA = {
    "actionlint": ["actionlint=1.7.12", "shellcheck=0.11.0"],
    # A standard library works only with the compiler of the same version.
    "rust-for-macos": ["rust=1.96.0", f"rust-std-{MACOS}=1.96.0"],
}


def unavailable(reason: str) -> None:
    """Skips the test, which is a failure with CI=true."""
    (pytest.fail if IS_CI else pytest.skip)(reason)


def conda_tool(name: str) -> Path:
    """Installs a tool from conda-forge, and returns its `bin` folder."""
    prefix = TARGET / "tools" / "+".join(CONDA[name]).replace("=", "-")
    stamp = prefix / "installed"
    if not stamp.exists():
        if not shutil.which("micromamba"):
            unavailable(f"needs {name}: install micromamba")
        shutil.rmtree(prefix, ignore_errors=True)
        options = ["--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
        options += ["--root-prefix", str(TARGET / "tools/micromamba"), "--prefix", str(prefix)]
        subprocess.run(["micromamba", "create", *options, *CONDA[name]], check=True)
        stamp.touch()
    return prefix / "bin"
