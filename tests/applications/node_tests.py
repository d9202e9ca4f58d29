"""Runs JavaScript tests with Node's own test runner."""

import os
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path

from programs import program

TIMEOUT_S = 800


def run_node_tests(files: Sequence[Path], only: Sequence[str] = (), **variables: str) -> None:
    """All tests of the files must pass, or with `only` one test for each start of a name."""
    patterns = [f"--test-name-pattern=^{start}" for start in only]
    finished = subprocess.run(
        [program("node"), "--test", "--test-reporter=spec", *patterns, *files],
        env=os.environ | variables,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
    )
    assert finished.returncode == 0, finished.stdout + finished.stderr
    if only:
        assert re.search(rf"\bpass {len(only)}\b", finished.stdout), finished.stdout
