"""Under each lasting fault, every report of health agrees with a real read and write."""

import json
import os
import random
import re
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import grpc
import pytest
from botocore.exceptions import ClientError, ConnectionClosedError, EndpointConnectionError
from grpc_health.v1 import health_pb2, health_pb2_grpc

from calls import create_key, eventually
from cluster import CALL_S, EU, US, Cluster, started
from node_processes import NodeProcesses, create_secrets, meridian

UP, READ_ONLY, DOWN = (True, True), (True, False), (False, False)

# L is the leader, A and B are the followers, and R is their region.
CASES = {
    "a crashed leader": (["crash L"], UP, None),
    "a paused leader": (["pause L"], UP, None),
    "a leader that cannot receive": (["cut A L --one-way", "cut B L --one-way"], UP, None),
    "a follower that is cut off": (["cut A"], UP, None),
    "slow links": (["delay L A 150ms", "delay L B 150ms"], UP, None),
    "slow disks": (["slow-disk R 1s"], UP, None),
    "the leader's full disk": (["fill-disk L"], UP, None),
    "full disks": (["fill-disk R"], READ_ONLY, "is full"),
    "the followers' full disks": (["fill-disk A", "fill-disk B"], READ_ONLY, "is full"),
    "a full disk and a crash": (["fill-disk A", "crash B"], READ_ONLY, "is full"),
    "the leader's full disk and a crash": (["fill-disk L", "crash B"], READ_ONLY, "is full"),
    "crashed followers": (["crash A", "crash B"], DOWN, "are down"),
    "paused followers": (["pause A", "pause B"], DOWN, "paused"),
    "followers that are cut off": (["cut A", "cut B"], DOWN, "cut off"),
    "a crashed region": (["crash R"], DOWN, "no node"),
}
QUICK = ("full disks", "crashed followers")
# A follower waits 2 s for the leader. With 1 s each way, the response would race that timeout.
TOO_SLOW = "delay {} {} 1500ms"
RANDOM_FAULTS = ("crash {}", "pause {}", "cut {} {}", "cut {} {} --one-way", TOO_SLOW)


def page(address, path):
    try:
        response = urllib.request.urlopen(f"http://{address}{path}", timeout=CALL_S)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, response.read().decode()


def succeeds(request):
    try:
        request()
    except (ClientError, ConnectionClosedError, EndpointConnectionError):
        return False
    return True


def in_parallel(calls):
    with ThreadPoolExecutor(len(calls)) as pool:
        return dict(zip(calls, pool.map(lambda call: call(), calls.values()), strict=True))


def pair(health):
    return health["reads"], health["writes"]


class Region:
    """eu-west-1, with three nodes. In a cluster of processes, another one has the endpoint."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.injects = True
        create_key(cluster.kms(EU))
        eventually(self.members, dict.fromkeys((1, 2, 3), UP))
        status = cluster.region_status(EU)
        self.addresses = {it["id"]: it["address"] for it in status["nodes"]}
        nodes = [status["leader"], *(self.addresses.keys() - {status["leader"]})]
        self.names = {"R": EU} | dict(zip("LAB", (f"{EU}/{it}" for it in nodes), strict=True))

    def inject(self, faults):
        for fault in faults:
            self.cluster.command("chaos", *(self.names.get(it, it) for it in fault.split()))

    def members(self):
        listed = self.cluster.command("member", "list", "--region", EU, "--output", "json")
        members = json.loads(listed)["members"]
        found = {it["id"]: pair(it["health"]) if "health" in it else DOWN for it in members}
        assert all(it["ready"] == (found[it["id"]] == UP) for it in members)
        return found

    def health(self):
        code, body = self.cluster.get("/health")
        [health] = [it for it in json.loads(body)["regions"] if it["region"] == EU]
        assert code == (200 if pair(health) == UP else 503)
        return health

    def status(self):
        status = meridian("status", "--output", "json", "--endpoint", self.cluster.endpoint)
        [region] = [it for it in json.loads(status.stdout)["regions"] if it["region"] == EU]
        assert status.returncode == (0 if pair(region["health"]) == UP else 3)
        return pair(region["health"])

    def grpc_health(self):
        with grpc.insecure_channel(self.cluster.address) as channel:
            request, metadata = health_pb2.HealthCheckRequest(), [("x-meridian-region", EU)]
            response = health_pb2_grpc.HealthStub(channel).Check(request, CALL_S, metadata)
        return response.status == response.SERVING

    def ready(self, node):
        try:
            code, body = page(self.addresses[node], "/ready")
        except urllib.error.URLError:
            return DOWN
        return UP if code == 200 else pair(json.loads(body))

    def metrics(self):
        """The best that any process reports."""
        is_up = not isinstance(self.cluster, NodeProcesses)
        addresses = [self.cluster.address] if is_up else self.addresses.values()
        gauge = rf'^meridian_healthy{{region="{EU}",request="(\w+)"}} (\d)'
        pages = [dict(re.findall(gauge, page(it, "/metrics")[1], re.M)) for it in addresses]
        return max((it["read"] == "1", it["write"] == "1") for it in pages)

    def reports(self):
        ready = {node: lambda node=node: self.ready(node) for node in self.addresses}
        others = {it.__name__: it for it in (self.status, self.grpc_health, self.metrics)}
        return in_parallel(ready | others | {"members": self.members})

    def requests(self, paused):
        """The real results at the cluster endpoint and at each node. A paused node has none."""
        addresses = {"endpoint": self.cluster.address} | self.addresses
        calls = {}
        for place in addresses.keys() - paused:
            kms = self.cluster.kms(EU, address=addresses[place])
            calls[place, "read"] = lambda kms=kms: succeeds(kms.list_keys)
            calls[place, "write"] = lambda kms=kms: succeeds(kms.create_key)
        results = in_parallel(calls)
        return {
            place: DOWN if place in paused else (results[place, "read"], results[place, "write"])
            for place in addresses
        }

    def check_agreement(self, faults, expected):
        """Health comes first, so that it cannot depend on a request that has failed."""
        eventually(lambda: pair(self.health()), expected)
        paused = {int(self.names[it[-1]][-1]) for it in faults if it.startswith("pause")}
        real = self.requests(paused | ({"endpoint"} if paused and expected == DOWN else set()))
        assert real.pop("endpoint") == expected
        if any(re.fullmatch(TOO_SLOW.format(".", "."), it) for it in faults):
            # Beyond the round-trip limit a node counts as down, though a slow write may succeed.
            real = {node: it if it[0] else DOWN for node, it in real.items()}
        regional = {"status": expected, "metrics": expected, "grpc_health": expected == UP}
        assert self.reports() == real | regional | {"members": real}
        assert pair(self.health()) == expected


@contextmanager
def region_of(kind, directory):
    if kind == "up":
        cluster = Cluster(directory, (EU,), 3, data=directory / "data")
    else:
        secrets = create_secrets(directory / "secrets", US, EU)
        cluster = NodeProcesses(directory, {US: 1, EU: 3}, secrets)
    with started(cluster):
        yield Region(cluster)


@pytest.mark.parametrize(
    ("kind", "case"),
    [
        pytest.param(kind, it, marks=() if kind == "up" and it in QUICK else pytest.mark.slow)
        for kind in ("up", "node")
        for it in CASES
    ],
)
def test_health_agrees_with_real_requests(tmp_path, kind, case):
    faults, expected, cause = CASES[case]
    with region_of(kind, tmp_path) as region:
        cluster = region.cluster
        region.inject(faults)
        region.check_agreement(faults, expected)
        if cause:
            assert cause in region.health()["message"]
            assert cause in meridian("status", "--endpoint", cluster.endpoint).stdout
        if expected == READ_ONLY:
            cluster.kms(EU).list_keys()
        if expected == READ_ONLY and kind == "up":
            assert "The data volume of" in cluster.get("/requests")[1].decode()
        assert cluster.get("/ready")[0] == 200
        cluster.command("health", "--live")
        cluster.heal()
        eventually(region.members, dict.fromkeys((1, 2, 3), UP))


def has_majority(faults):
    def separates(fault, nodes):
        return {it for it in fault.split() if it in "LAB"} <= set(nodes)

    return any(not any(separates(it, nodes) for it in faults) for nodes in ("LA", "LB", "AB"))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(*map(int, os.getenv("MERIDIAN_SEEDS", "0..6").split(".."))))
def test_a_region_is_healthy_exactly_if_a_majority_is_connected(tmp_path, seed):
    chance = random.Random(seed)
    faults = [chance.choice(RANDOM_FAULTS).format(*chance.sample("LAB", 2)) for _ in range(2)]
    with region_of("up", tmp_path) as region:
        region.inject(faults)
        region.check_agreement(faults, UP if has_majority(faults) else DOWN)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "cause"), [("fail-flush R", "fsync fails"), ("slow-disk R 1h", "too slow")]
)
def test_a_failing_disk_is_reported_before_and_after_a_write(tmp_path, fault, cause):
    with region_of("up", tmp_path) as region:
        region.inject([fault])
        assert cause in region.health()["message"]
        assert not succeeds(region.cluster.kms(EU).create_key)
        assert not region.health()["writes"]


@pytest.mark.skipif(not os.path.exists("/dev/full"), reason="needs /dev/full")
def test_a_full_audit_volume_is_unhealthy(tmp_path):
    with started(Cluster(tmp_path, (EU,), 1, flags=("--audit", "/dev/full"))) as cluster:
        cluster.injects = True
        assert not succeeds(cluster.kms(EU).create_key)
        code, body = cluster.get("/health")
        assert code == 503 and b"cannot write the audit log: No space left" in body
        assert cluster.get("/ready")[0] == 200
        cluster.command("health", "--live")
        status = meridian("status", "--endpoint", cluster.endpoint)
        assert status.returncode != 0 and "audit" in status.stdout + status.stderr


def test_crashed_processes_stay_live_and_can_be_healed(tmp_path):
    secrets = create_secrets(tmp_path / "secrets", EU)
    with started(NodeProcesses(tmp_path, {EU: 3}, secrets)) as cluster:
        region = Region(cluster)
        key = create_key(cluster.kms(EU))["KeyId"]
        region.inject(["crash R"])
        eventually(region.members, dict.fromkeys((1, 2, 3), DOWN))
        for address in region.addresses.values():
            assert meridian("health", "--live", "--endpoint", f"http://{address}").returncode == 0
            with pytest.raises(ConnectionClosedError):
                cluster.kms(EU, address=address).encrypt(KeyId=key, Plaintext=b"x")
        cluster.heal()
        eventually(region.members, dict.fromkeys((1, 2, 3), UP))
