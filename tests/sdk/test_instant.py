"""What one region has answered is true in the others, unless something is wrong between them: no
program has to wait before it goes on there."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from calls import create_key, describe, encrypt, eventually, key_state
from cluster import AP, EU, US, Cluster

pytestmark = pytest.mark.serial

# Each goes through its story many times, side by side, so that all cores are busy.
STORIES, CLIENTS = 120, 6


def answered_early(cluster: Cluster) -> int:
    """How often an answer could wait no longer, as happens on a busy machine."""
    metrics = cluster.get("/metrics")[1].decode()
    return sum(map(int, re.findall(r"^meridian_answered_early\S* (\d+)$", metrics, re.M)))


def check_new_replicas(cluster: Cluster) -> None:
    us, eu = cluster.kms(US), cluster.kms(EU)

    def story(_) -> str:
        key = create_key(us, MultiRegion=True)["KeyId"]
        ciphertext = encrypt(us, key)
        us.replicate_key(KeyId=key, ReplicaRegion=EU)
        assert eu.decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"a secret"
        assert key_state(eu, key) == "Enabled"
        return key

    with ThreadPoolExecutor(CLIENTS) as pool:
        assert len(set(pool.map(story, range(STORIES)))) == STORIES


def test_a_replica_can_be_used_as_soon_as_it_is_answered(cluster):
    check_new_replicas(cluster)


@pytest.mark.parametrize(
    "fault",
    [
        {"region": AP, "cut": {}},
        # The only node of the region: without the wait, every replica would be missed.
        {"node": f"{EU}/1", "slow_disk": {"by_ms": 20}},
    ],
)
def test_a_fault_that_is_not_between_two_regions_changes_nothing_of_that(own_cluster, fault):
    with own_cluster.fault(**fault):
        check_new_replicas(own_cluster)


def test_a_committed_change_does_not_wait_for_a_region_that_is_cut_off(own_cluster):
    key = create_key(own_cluster.kms(US), MultiRegion=True)["KeyId"]
    before = answered_early(own_cluster)
    with own_cluster.fault(region=AP, cut={}):
        own_cluster.kms(US).replicate_key(KeyId=key, ReplicaRegion=AP)
    assert answered_early(own_cluster) == before
    eventually(lambda: key_state(own_cluster.kms(AP), key), "Enabled")


def test_both_regions_show_a_new_primary_as_soon_as_it_is_answered(cluster):
    us, eu = cluster.kms(US), cluster.kms(EU)
    key = create_key(us, MultiRegion=True)["KeyId"]
    us.replicate_key(KeyId=key, ReplicaRegion=EU)

    def shown() -> set[tuple[str, str]]:
        both = [describe(kms, key) for kms in (eu, us)]
        return {
            (it["KeyState"], it["MultiRegionConfiguration"]["PrimaryKey"]["Region"]) for it in both
        }

    for old, new in [(US, EU), (EU, US)] * 10:
        cluster.kms(old).update_primary_region(KeyId=key, PrimaryRegion=new)
        assert shown() == {("Enabled", new)}
