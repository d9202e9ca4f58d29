"""Another cluster must not get the port of a crashed node, and answer in its place."""

import socket
import sys

import pytest

from calls import eventually
from cluster import EU, Cluster, started


def can_bind(address, reuse):
    """With `reuse`, only a listening socket is in the way."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, reuse)
        try:
            probe.bind(address)
        except OSError:
            return False
    return True


def can_connect(address):
    with socket.socket() as client:
        return client.connect_ex(address) == 0


@pytest.mark.skipif(sys.platform != "linux", reason="ports are reserved only on Linux")
def test_a_crashed_node_keeps_its_port_and_refuses_connections(tmp_path):
    with started(Cluster(tmp_path, (EU,), 3)) as cluster:
        cluster.injects = True
        [node] = [it for it in cluster.region_status(EU)["nodes"] if it["id"] == 3]
        host, port = node["address"].split(":")
        address = (host, int(port))

        cluster.command("chaos", "crash", f"{EU}/3")
        eventually(lambda: can_bind(address, reuse=True), True)
        assert not can_connect(address)
        eventually(lambda: can_bind(address, reuse=False), False)

        cluster.command("chaos", "clear")
        eventually(lambda: can_connect(address), True)
