"""A pytest plugin that records which imports and fixtures use a cluster outside of a test's own."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from meridian_kms.moto_routing import install

FIXTURES = {"meridian", "meridian_session"}


class SharedState:
    def __init__(self) -> None:
        # Endpoints by the definition of the fixture that used them. None stands for imports.
        self._used: dict[Any, set[str]] = {}
        self._running: list[Any] = [None]
        self._notes: dict[str, str] = {}

    def record_request(self, endpoint: str) -> None:
        if self._running:
            self._used.setdefault(self._running[-1], set()).add(endpoint)

    def needed_by(self, fixture_names: list[str] | None) -> dict[str, str]:
        """The endpoints that imports and these fixtures, or all, have used, each with one user."""
        needed = dict.fromkeys(self._used.get(None, ()), "code that ran at import time")
        for fixture, endpoints in self._used.items():
            if fixture and (fixture_names is None or fixture.argname in fixture_names):
                needed.update(dict.fromkeys(endpoints, f"the fixture `{fixture.argname}`"))
        return needed

    @contextmanager
    def explaining(self, test: str, note: str) -> Iterator[None]:
        """Adds the note to the test's report, if it fails."""
        self._notes[test] = note
        yield
        del self._notes[test]

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self._running.clear()
        if any(FIXTURES.intersection(getattr(it, "fixturenames", ())) for it in session.items):
            # The fixtures' helpers use the cluster's default account.
            install().uses_moto_account = False

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Iterator[None]:
        self._running.append(fixturedef)
        yield
        self._running.pop()

    def pytest_fixture_post_finalizer(self, fixturedef: Any) -> None:
        self._used.pop(fixturedef, None)

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, Any, None]:
        report = (yield).get_result()
        if report.failed and item.nodeid in self._notes:
            report.sections.append(("Meridian", self._notes[item.nodeid]))
