"""Scores complete hunts on suites/accuracy. docs/reference/hunt.md has the figures.
Usage: python tests/applications/hunt_accuracy.py [python|go|node]...

The files in an application's `_repaired` make its twin. A mistake in its `mistakes.json` is found
if the path of an error that the twin lacks has one of its `functions`, or one that it `shows_in`.
"""

import json
import shutil
import sys
import tempfile
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / it) for it in ("sdk", "support", "tooling")]

import install  # noqa: E402
from cluster import binary  # noqa: E402
from hunting import PYTEST, SUITES, Project  # noqa: E402

COMMANDS = {
    "python": PYTEST,
    "go": ("go", "test", "./..."),
    "node": ("node_modules/.bin/vitest", "run"),
}


def hunt(language, is_repaired):
    with tempfile.TemporaryDirectory() as directory:
        project = Project.copy(f"accuracy/{language}", Path(directory))
        root = project.directory
        if is_repaired:
            shutil.copytree(root / "_repaired", root, dirs_exist_ok=True)
        if language == "node":
            modules = install.node_packages(SUITES / "node", "node-suites")
            (root / "node_modules").symlink_to(modules)
        command = [binary(), "hunt", "--output=json", "--budget=12m", "--", *COMMANDS[language]]
        finished = project.run(command, None)
    assert finished.returncode in (0, 1), finished.stderr
    return json.loads(finished.stdout)


def shows(finding, mistake):
    functions = {it["function"].rpartition(".")[2] for it in finding["path"]}
    return not functions.isdisjoint(mistake["functions"] + mistake.get("shows_in", []))


def score(language, broken, twin):
    mistakes = json.loads((SUITES / "accuracy" / language / "mistakes.json").read_text())
    in_twin = {it["id"] for it in twin["findings"]}
    errors = [it for it in broken["findings"] if it["id"] not in in_twin]
    missed = [it["name"] for it in mistakes if not any(shows(error, it) for error in errors)]
    unexplained = {error["id"] for error in errors if not any(shows(error, it) for it in mistakes)}
    twin_warnings = {it["id"] for it in twin["warnings"]}
    reported = errors + [it for it in broken["warnings"] if it["id"] not in twin_warnings]
    unreported = [it["name"] for it in mistakes if not any(shows(one, it) for one in reported)]
    tried, planned = (sum(it[name] for it in broken["kinds"]) for name in ("tried", "planned"))
    print(f"{language}: {len(mistakes) - len(missed)} of {len(mistakes)} mistakes as errors")
    print(f"  faults tried: {tried} of {planned}")
    print("  missed:", *missed)
    print("  not even a warning:", *unreported)
    print("  hunt:", broken["summary"], "\n  twin:", twin["summary"])
    print("  other errors:", *sorted(in_twin | unexplained), flush=True)


if __name__ == "__main__":
    for name in sys.argv[1:] or COMMANDS:
        score(name, hunt(name, is_repaired=False), hunt(name, is_repaired=True))
