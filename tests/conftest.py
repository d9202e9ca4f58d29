"""Settings for every pytest folder below this one."""

import pytest

SLOW_TIMEOUT_S = 900
FAILURE_LINES = 30


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.get_closest_marker("slow") and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(SLOW_TIMEOUT_S))


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Shows the end of a failure at once: pytest's own report can be an hour away."""
    if report.failed:
        end = report.longreprtext.splitlines()[-FAILURE_LINES:]
        print(f"\nfailure in {report.nodeid}:", *end, sep="\n    ", flush=True)
