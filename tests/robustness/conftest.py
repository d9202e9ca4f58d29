"""Attacks on a cluster from outside its processes. `run` starts these tests, in namespaces of
their own."""

import itertools
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import surroundings  # noqa: F401
from clients import Client, at_work
from machines import Machines

NETWORKS = (f"10.{it}" for it in itertools.count(20))

# The first process of a namespace ignores what it does not handle.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended from outside"))


@pytest.fixture(scope="session")
def started(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    """Three regions of three machines. Clients work all the time. At the end, all that they were
    answered is there, and the judge finds nothing wrong."""
    machines = Machines(tmp_path_factory.mktemp("machines"), "10.10", nodes_per_region=3)
    machines.start()
    with at_work(lambda: Client(machines.all)):
        yield machines
        machines.start_all()
    machines.judge()


@pytest.fixture
def machines(started: Machines) -> Machines:
    """The same, all running."""
    started.start_all()
    return started


@pytest.fixture
def own_machines(tmp_path: Path) -> Iterator[Machines]:
    """As many for one test, without clients and without a judge. Nodes cannot record that they were
    put back, nor that packets were dropped for longer than the judge lets a change take."""
    machines = Machines(tmp_path, next(NETWORKS), nodes_per_region=3)
    machines.start()
    yield machines
    machines.kill()
