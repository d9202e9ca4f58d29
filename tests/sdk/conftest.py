"""Unmodified clients against a real running cluster: those that docs/reference/compatibility.md lists,
the AWS CLI, and a Python gRPC client that learns the schema by reflection.

docs/contributing/testing.md says how to run them.

Most tests share one cluster of three regions with three nodes each, and make keys of their
own. Tests that need another one (with a seed, faults, a proxy, an audit log, a clock to
move) start it once per file.
"""

import re
from collections.abc import Iterator

import pytest

pytest.register_assert_rewrite("api", "calls", "key_set", "schema", "wire")

import produced  # noqa: E402
import surroundings  # noqa: E402, F401
from cluster import AP, EU, SA, US, Cluster, started  # noqa: E402
from hsm_clusters import seed_in  # noqa: E402
from wire import Wire  # noqa: E402


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    produced.put_last(items)


@pytest.fixture(scope="session")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Three regions of three nodes, shared by all tests."""
    directory = tmp_path_factory.mktemp("cluster")
    with started(Cluster(directory, (US, EU, AP), 3, seed=seed_in(directory))) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def own_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """Four regions of one node, for the tests of one file to cut up and to age."""
    directory = tmp_path_factory.mktemp("own-cluster")
    with started(Cluster(directory, (US, EU, AP, SA), 1, seed=seed_in(directory))) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def encrypted(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A cluster that also speaks HTTPS, for the tests of one file."""
    directory = tmp_path_factory.mktemp("encrypted")
    flags = ("--tls",)
    with started(Cluster(directory, (US, EU), 1, flags=flags, banner=True)) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def printed(encrypted: Cluster) -> dict[str, str]:
    """The variables that the cluster tells its user to set."""
    lines = re.findall(r"^export (.*)$", encrypted.printed.decode(), re.M)
    return dict(word.split("=", 1) for line in lines for word in line.split())


@pytest.fixture
def links(own_cluster: Cluster) -> Iterator[Cluster]:
    """The file's own cluster; every link works again after the test."""
    yield own_cluster
    own_cluster.heal()


@pytest.fixture(scope="session")
def kms(cluster: Cluster):
    """A client of the shared cluster in us-east-1."""
    return cluster.kms(US)


@pytest.fixture(scope="session")
def wire(cluster: Cluster) -> Wire:
    """Hand-made requests to the shared cluster."""
    return Wire(cluster)
