"""Measures `meridian hunt` on suites/python against a calm run. docs/reference/speed.md has the
figures. Usage: python tests/applications/hunt_benchmark.py [TESTS...]"""

import statistics
import sys
import tempfile
import time
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / it) for it in ("sdk", "support", "tooling")]

from cluster import binary  # noqa: E402
from hunting import MISTAKES, PYTEST, Project, mistakes_in  # noqa: E402

CALM_ROUNDS = 3


def calm_seconds(project):
    began = time.monotonic()
    project.run([binary(), "test", "--profile", "instant", "--", *PYTEST], 0)
    return time.monotonic() - began


def measure(tests, repaired):
    with tempfile.TemporaryDirectory() as directory:
        variables = {"TESTS": str(tests), "REPAIRED": str(int(repaired))}
        project = Project.copy("python", Path(directory), **variables)
        calm = statistics.median(calm_seconds(project) for _ in range(CALM_ROUNDS))
        hunt = project.hunt("--", *PYTEST, code=None)
    found = mistakes_in(hunt["findings"])
    tried = sum(it["tried"] for it in hunt["kinds"])
    planned = sum(it["planned"] for it in hunt["kinds"])
    cells = [
        f"{tests}, {'repaired' if repaired else 'with mistakes'}",
        f"{tried} of {planned}",
        hunt["runs"],
        f"{calm:.1f} s",
        f"{hunt['seconds']:.0f} s",
        f"{hunt['seconds'] / calm:.1f}",
        f"{len(found & MISTAKES)} mistakes, {len(found - MISTAKES)} others",
    ]
    print("|", " | ".join(map(str, cells)), "|", flush=True)


if __name__ == "__main__":
    print("| tests | faults tried | runs | calm run | hunt | ratio | errors found |")
    for size in map(int, sys.argv[1:] or ["120", "1200"]):
        for twin in (False, True):
            measure(size, twin)
