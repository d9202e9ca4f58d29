"""The pytest plugin of `meridian test --isolate test`: resets the cluster after each test."""

from __future__ import annotations

import json
import os
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

TIMEOUT_S = 60
SHARED_CLUSTER = "0"


def post(path: str) -> Any:
    request = urllib.request.Request(HARNESS + path, b"", method="POST")
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with without_proxy.open(request, timeout=TIMEOUT_S) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        raise RuntimeError(f"meridian --isolate: {error.read().decode()}") from None


def choose_cluster() -> str:
    """Leases a cluster where resetting the shared one would disturb others."""
    if "PYTEST_XDIST_WORKER" not in os.environ and "MERIDIAN_ISOLATE_LEASE" not in os.environ:
        return SHARED_CLUSTER
    lease = post("/clusters")
    os.environ.update(lease["environment"]["set"])
    return str(lease["id"])


# Both are set on import, before a conftest.py can create a client or change the environment.
HARNESS = os.environ["MERIDIAN_HARNESS"]
CLUSTER = choose_cluster()
Path(os.environ["MERIDIAN_ISOLATE_LOADED"]).touch()

# A pytest that a test starts must not reset the cluster under that test.
IS_NESTED = "PYTEST_CURRENT_TEST" in os.environ and "MERIDIAN_ISOLATE_ACTIVE" in os.environ


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(nextitem: pytest.Item | None) -> Iterator[None]:
    os.environ["MERIDIAN_ISOLATE_ACTIVE"] = "1"
    yield
    if nextitem is not None and not IS_NESTED:
        post(f"/clusters/{CLUSTER}/reset")
