"""The faults break-stream and stall-stream."""

from contextlib import closing

import grpc
import pytest

from calls import create_key
from cluster import EU
from grpc_client import GrpcClient, heal, two_regions


@pytest.fixture(scope="module", params=["up", pytest.param("node", marks=pytest.mark.slow)])
def cluster(request, tmp_path_factory):
    with two_regions(request.param, tmp_path_factory.mktemp("stream-faults")) as cluster:
        yield cluster


@pytest.fixture
def client(cluster):
    with closing(GrpcClient(cluster.address)) as client:
        yield client
    heal(cluster)


@pytest.fixture
def key_id(cluster):
    return create_key(cluster.kms(EU))["KeyId"]


def next_error(states):
    with pytest.raises(grpc.RpcError) as caught:
        next(states)
    return caught.value.code().name


@pytest.mark.parametrize("after", [0, 1, 2])
def test_a_stream_breaks_after_its_nth_message(cluster, client, key_id, after):
    cluster.command("chaos", "break-stream", EU, "--after", str(after))
    states = client.watch(EU, key_id)
    for expected in ("Enabled", "Disabled")[:after]:
        assert next(states).key_state == expected
        cluster.kms(EU).disable_key(KeyId=key_id)
    assert next_error(states) == "UNAVAILABLE"


def test_a_quiet_stream_breaks_when_the_fault_starts(cluster, client, key_id):
    states = client.watch(EU, key_id)
    next(states)
    cluster.command("chaos", "break-stream", EU)
    assert next_error(states) == "UNAVAILABLE"


def test_a_stalled_stream_is_silent_until_its_deadline(cluster, client, key_id):
    cluster.command("chaos", "stall-stream", EU)
    states = client.watch(EU, key_id, timeout=3)
    assert next(states).key_state == "Enabled"
    cluster.kms(EU).disable_key(KeyId=key_id)
    assert next_error(states) == "DEADLINE_EXCEEDED"
