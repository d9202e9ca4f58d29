"""Packets that do not arrive."""

import time

import pytest

from clients import Client, at_work
from cluster import EU, US
from machines import Machines, wait
from nemeses import apart


def test_regions_hear_each_other_soon_after_packets_were_dropped(machines: Machines):
    assert heard_after_s(machines, dropped_s=10) < 2.0


@pytest.mark.slow
@pytest.mark.parametrize("dropped_s", [40, 75])
def test_it_takes_two_seconds_at_most_after_any_outage(own_machines: Machines, dropped_s: int):
    with at_work(lambda: Client(own_machines.all)):
        assert heard_after_s(own_machines, dropped_s) < 2.0


def heard_after_s(machines: Machines, dropped_s: int) -> float:
    at_us, at_eu = (Client(machines.of(region)) for region in (US, EU))
    there = at_us.call(US, "CreateKey", MultiRegion=True)["KeyMetadata"]["KeyId"]
    back = at_eu.call(EU, "CreateKey", MultiRegion=True)["KeyMetadata"]["KeyId"]
    with apart(machines.of(US), machines.of(EU)):
        time.sleep(dropped_s)
        at_us.call(US, "ReplicateKey", KeyId=there, ReplicaRegion=EU)
        at_eu.call(EU, "ReplicateKey", KeyId=back, ReplicaRegion=US)
    healed = time.monotonic()
    for client, region, key in (at_eu, EU, there), (at_us, US, back):
        wait("a replica", lambda: client.answers(region, "DescribeKey", KeyId=key), 60)
    took = time.monotonic() - healed
    print(f"after {took:.2f} s")
    return took
