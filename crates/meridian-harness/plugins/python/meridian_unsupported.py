"""Reports the test runners without a plugin, so that a hunt does not take a suite for a script."""

from __future__ import annotations

import functools
import sys
from types import ModuleType

import meridian_events as events

# For a module: its runner, and a class and method that are only used to run tests. An import proves
# nothing, since scripts and pytest suites use helpers such as unittest.mock.
RUNNERS = {
    "behave.runner": ("behave", "ModelRunner", "__init__"),
    "nose2.result": ("nose2", "PluggableTestResult", "startTest"),
    "robot.running.suiterunner": ("Robot Framework", "SuiteRunner", "start_suite"),
    "unittest.result": ("unittest", "TestResult", "startTest"),
}
# The modules of runners that are built on unittest's.
UNITTEST_RUNNERS = {
    "django.test.runner": "Django's test runner",
    "twisted.scripts.trial": "Twisted's trial",
}

reported: set[str] = set()


def patch_runner(module: ModuleType) -> None:
    runner, class_name, method = RUNNERS[module.__name__]
    owner = getattr(module, class_name, None)
    original = getattr(owner, method, None)
    if owner is None or original is None:
        return

    @functools.wraps(original)
    def reporting(*args: object, **kwargs: object) -> object:
        report(runner)
        return original(*args, **kwargs)

    setattr(owner, method, reporting)


def report(runner: str) -> None:
    # A runner that a test has started is part of that test.
    if events.current_test is not None or runner in reported:
        return
    reported.add(runner)
    if runner == "unittest":
        runner = next((it for name, it in UNITTEST_RUNNERS.items() if name in sys.modules), runner)
    events.write("unsupported", runner=runner)
