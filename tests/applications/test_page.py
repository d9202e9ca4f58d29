"""The page of a report: the functions that its scripts are made of, and its calls to a cluster."""

import os
import subprocess
import sys
from pathlib import Path

from cluster import binary
from programs import program

PAGE = Path(__file__).resolve().parents[2] / "crates" / "meridian-report" / "page"


def test_the_functions_of_the_page():
    command = (program("node"), "--test")
    # The aws command is installed beside Python.
    path = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))
    environment = os.environ | {"MERIDIAN_BIN": str(binary()), "PATH": path}
    finished = subprocess.run(
        command, cwd=PAGE, env=environment, capture_output=True, text=True, timeout=600
    )
    assert finished.returncode == 0, finished.stdout + finished.stderr
