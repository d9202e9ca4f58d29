"""Packets that do not arrive."""

import time

import pytest

from clients import Client
from cluster import EU, US
from machines import Machines, wait
from nemeses import apart

# Beside other tests it may take longer than the two seconds that a machine of its own needs.
OUTAGES = [pytest.param(10, 5.0, marks=pytest.mark.short), (10, 2.0), (40, 2.0), (75, 2.0)]


@pytest.mark.parametrize(("dropped_s", "hears_s"), OUTAGES)
def test_regions_hear_each_other_soon_after_packets_were_dropped(
    machines: Machines, dropped_s: int, hears_s: float
):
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
    assert took < hears_s
