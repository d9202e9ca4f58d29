"""What becomes of a cluster in containers that lose their networks, and are started again."""

import json
import os
import time
from functools import partial

import pytest

from cluster import EU, US
from containers import Containers, NearClient, compose
from machines import sh, wait

IMAGE_BYTES = 55_000_000
HEARS_S = 30.0
# A region finds another leader within this time. A container that has just started knows no address
# yet, and the system gives a silent name server five seconds.
GOES_ON_S = 10.0


def test_the_image_is_small(image: str):
    assert json.loads(sh("podman", "image", "inspect", image))[0]["Size"] < IMAGE_BYTES


def test_one_container_keeps_its_keys_in_its_volume(image: str):
    """Before the nine start, which take the same port."""
    client, one = NearClient(Containers()), partial(compose, file="compose.yaml")
    try:
        one("up", "--detach")
        key = client.insist(EU, "CreateKey")["KeyMetadata"]
        one("down")
        one("up", "--detach")
        assert client.insist(EU, "DescribeKey", KeyId=key["KeyId"])["KeyMetadata"] == key
    finally:
        one("down", "--volumes")


def test_no_node_runs_as_root(containers: Containers):
    for container in containers.all:
        process = container.inspect()["State"]["Pid"]
        assert os.stat(f"/proc/{process}").st_uid != 0


def test_a_region_that_is_cut_off_reads_and_writes(containers: Containers):
    client = NearClient(containers)
    ways = (US, EU), (EU, US)
    keys = {it: client.insist(it, "CreateKey", MultiRegion=True)["KeyMetadata"] for it, _ in ways}
    with containers.cut_off(EU):
        for region, other in ways:
            named = {"KeyId": keys[region]["KeyId"]}
            client.insist(region, "ReplicateKey", ReplicaRegion=other, **named)
            for number in range(10):
                client.insist(region, "UpdateKeyDescription", Description=str(number), **named)
                made = client.insist(region, "Encrypt", Plaintext="aGk=", **named)
                opened = client.insist(region, "Decrypt", CiphertextBlob=made["CiphertextBlob"])
                assert opened["Plaintext"] == "aGk="
        for region, other in ways:
            assert not client.answers(other, "DescribeKey", KeyId=keys[region]["KeyId"])
        for container in containers.all:
            container.wait()
    for region, other in ways:
        named = {"KeyId": keys[region]["KeyId"]}
        wait("a replica", lambda: client.answers(other, "DescribeKey", **named), HEARS_S)


def test_every_container_ends_when_asked_and_comes_back(containers: Containers):
    for container in containers.all:
        container.stop()
        container.start()


@pytest.mark.parametrize("network", ["between", EU])
def test_a_region_is_started_again_while_a_name_server_is_silent(
    containers: Containers, network: str
):
    client = NearClient(containers)
    key = client.insist(EU, "CreateKey")["KeyMetadata"]["KeyId"]
    slowest = 0.0
    with containers.silent_name_server(network):
        for container in containers.of(EU):
            container.stop()
            container.start()
            began = time.monotonic()
            client.insist(EU, "UpdateKeyDescription", KeyId=key, Description=container.name)
            slowest = max(slowest, time.monotonic() - began)
    print(f"the slowest took {slowest:.1f} s")
    assert slowest < GOES_ON_S
