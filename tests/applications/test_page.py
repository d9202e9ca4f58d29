"""The page of a report: the functions that its scripts are made of, and its calls to a cluster."""

import os
import sys
from pathlib import Path

import pytest

from cluster import binary
from node_tests import run_node_tests

TESTS = Path(__file__).resolve().parents[2] / "crates" / "meridian-report" / "page" / "test"
PASTING = TESTS / "pasting.test.js"


def run(files, only=()):
    # The aws command is installed beside Python.
    path = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))
    run_node_tests(files, only, MERIDIAN_BIN=str(binary()), PATH=path)


def test_the_functions_of_the_page():
    run(sorted(set(TESTS.glob("*.test.js")) - {PASTING}))


def test_each_kind_of_copied_command_works():
    run([PASTING], only=("as meridian commands", "a refused Sign", "each change of the profile"))


@pytest.mark.slow
def test_all_copied_commands_work():
    run([PASTING])
