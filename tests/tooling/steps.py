"""Runs the steps of tests/run and tests/lint, and prints their times and what was skipped."""

from __future__ import annotations

import os
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

from install import IS_CI, ROOT, Missing

SKIPPED_NAMES_MAX = 3


def run(*command: str | Path, **variables: str) -> bool:
    """Runs a command in the repository's root. Returns whether it succeeded."""
    finished = subprocess.run(command, cwd=ROOT, env=os.environ | variables, check=False)
    return finished.returncode == 0


def _cpu_s() -> float:
    times = os.times()
    return times.children_user + times.children_system


class Steps:
    """The results of the steps so far. A step that fails does not stop the later ones."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._rows: list[str] = []
        self._failed: list[str] = []
        self._skipped: dict[str, list[str]] = defaultdict(list)

    def run(self, name: str, step: Callable[[], bool | None]) -> bool:
        """Runs a step, which fails by returning False. Returns whether it ran and passed."""
        print(f"\n== {name}", flush=True)
        began, cpu_before = time.monotonic(), _cpu_s()
        try:
            result = "FAILED" if step() is False else "ok"
        except Missing as missing:
            self.skip(f"step {name}", str(missing))
            result = "skipped"
        except (subprocess.CalledProcessError, OSError) as error:
            print(error)
            result = "FAILED"
        if result == "FAILED":
            self._failed.append(name)
        wall_s, cpu_s = time.monotonic() - began, _cpu_s() - cpu_before
        self._rows.append(f"{name:<20} {result:<8} {wall_s:5.0f} s {cpu_s:5.0f} s CPU")
        print(self._rows[-1], flush=True)
        return result == "ok"

    def skip(self, what: str, reason: str) -> None:
        self._skipped[reason].append(what)

    def finish(self) -> int:
        """Prints the summary. Returns the exit code."""
        print("\n== steps", *self._rows, sep="\n")
        print(f"{'total':<29} {time.monotonic() - self._began:5.0f} s {_cpu_s():5.0f} s CPU")
        print("\n== skipped" if self._skipped else "\nNothing was skipped.")
        for reason, names in self._skipped.items():
            print(reason, *names[:SKIPPED_NAMES_MAX], sep="\n    ")
            if len(names) > SKIPPED_NAMES_MAX:
                print(f"    and {len(names) - SKIPPED_NAMES_MAX} more")
        if self._skipped and IS_CI:
            self._failed.append("skips are not allowed with CI=true")
        if self._failed:
            print(f"\nFAILED: {', '.join(self._failed)}")
        return 1 if self._failed else 0
