"""Meridian in containers. `run` starts these tests, in namespaces of their own."""

import signal
import sys
from collections.abc import Iterator

import pytest

from clients import at_work
from containers import IMAGE, Containers, NearClient, compose
from images import build, prepare_storage

# The first process of a namespace ignores what it does not handle.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended from outside"))


@pytest.fixture(scope="session")
def image() -> str:
    prepare_storage()
    build(IMAGE)
    return IMAGE


@pytest.fixture(scope="session")
def drop_ins(image: str) -> None:
    build("--all")


# Not for the whole run: the pod of test_kubernetes.py publishes the same port.
@pytest.fixture(scope="module")
def containers(image: str) -> Iterator[Containers]:
    """Three regions of three containers. Clients work all the time. At the end, all that they were
    answered is there, in every region."""
    containers = Containers()
    try:
        containers.start()
        with at_work(lambda: NearClient(containers)):
            yield containers
    finally:
        compose("down", "--volumes")
