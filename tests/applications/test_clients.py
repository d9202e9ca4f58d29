"""The packages in clients/, each tested by its own tests against a cluster that it starts."""

import os
import subprocess
import sys
from pathlib import Path

from cluster import binary
from programs import node_modules

CLIENTS = Path(__file__).resolve().parents[2] / "clients"


def run(command, folder, **variables):
    environment = os.environ | {"MERIDIAN_BIN": str(binary())} | variables
    finished = subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, timeout=120
    )
    assert finished.returncode == 0, finished.stdout + finished.stderr
    return finished.stdout + finished.stderr


PYTEST = (sys.executable, "-m", "pytest", "-q", "-p", "meridian_kms.pytest_plugin", "tests")


def test_the_python_package():
    run(PYTEST, CLIENTS / "python", PYTHONPATH="src")


def test_the_javascript_package():
    run(("node", "--test"), CLIENTS / "javascript", NODE_PATH=str(node_modules()))


def test_the_fixture_is_the_cluster_of_meridian_test():
    command = (binary(), "test", "--profile", "instant", "--", *PYTEST, "-k", "lost_once")
    said = run(command, CLIENTS / "python", PYTHONPATH="src")
    assert "your application survives" in said
