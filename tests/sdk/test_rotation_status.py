"""Rotations that race with deletions, and what `key show` and WatchKeySet say about them."""

import json
from collections.abc import Iterator

import pytest

from calls import (
    ROTATION_S,
    create_key,
    eventually,
    new_material,
    refused,
    replicate,
    rotation_runs,
    seconds_from_now,
)
from cluster import ACCOUNT, AP, EU, US, Cluster
from key_set import KeySet

WAITING = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION"
NOTHING_BLOCKS = "Nothing blocks the next rotation."


@pytest.fixture
def cluster(own_cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    monkeypatch.setenv("MERIDIAN_ACCOUNT", ACCOUNT)
    yield own_cluster
    own_cluster.heal()
    eventually(lambda: own_cluster.get("/health")[0], 200)


@pytest.fixture
def generated(cluster: Cluster) -> str:
    key = create_key(cluster.kms(US), MultiRegion=True)["KeyId"]
    replicate(cluster.kms(US), key, cluster.kms(EU))
    for region in (US, EU):
        cluster.kms(region).create_alias(AliasName=f"alias/of-{key}", TargetKeyId=key)
    says(cluster, key, NOTHING_BLOCKS)
    return key


def says(cluster: Cluster, key: str, sentence: str) -> str:
    return eventually(lambda: cluster.command("key", "show", key), lambda text: sentence in text)


def test_an_import_outlasts_an_earlier_deletion_at_the_primary(cluster):
    key, material = KeySet(cluster, US, EU), new_material()
    material_id = key.import_everywhere(material)
    cluster.cut_off(EU)
    key.delete_material(US, material_id)
    key.import_new(material)
    key.import_existing(EU, material)
    cluster.heal()
    key.wait_for_state(material_id, "PENDING_ROTATION")
    assert key.import_states(material_id) == key.everywhere("IMPORTED")


@pytest.mark.parametrize("loss", ["deletion", "expiry"])
def test_a_rotation_waits_for_material_that_was_lost_before_it(cluster, loss):
    key, material = KeySet(cluster, US, EU), new_material()
    material_id = key.import_everywhere(material)
    cluster.cut_off(EU)
    if loss == "deletion":
        key.delete_material(EU, material_id)
    else:
        cluster.command(
            "chaos", "expire-material", EU, "--key", key.key_id, "--material", material_id
        )
    says(cluster, key.key_id, f"The next rotation waits for {EU} to import")
    key.rotate()
    cluster.heal()
    key.wait_for_state(material_id, WAITING)
    cluster.advance_clock("1h")
    assert key.check_all_open_everywhere(key.encrypt_everywhere()) == {key.first_id}
    shown = json.loads(cluster.command("key", "show", key.key_id, "--output", "json"))
    assert shown["rotation_blockers"] == [
        {
            "reason": "IMPORTS",
            "sentence": f"The rotation waits for {EU} to import the new key material.",
            "regions": [EU],
            "operation": "ImportKeyMaterial",
            "key_material_id": material_id,
        }
    ]
    key.import_existing(EU, material)
    key.wait_for_current(material_id)


def test_material_that_a_clock_advance_expires_during_a_rotation_does_not_block_it(cluster):
    key, material = KeySet(cluster, US, EU), new_material()
    material_id = key.import_everywhere(material)
    valid_to = seconds_from_now(key.at(EU), key.key_id, 3600)
    key.import_existing(EU, material, ExpirationModel="KEY_MATERIAL_EXPIRES", ValidTo=valid_to)
    cluster.cut_off(EU)
    key.rotate()
    cluster.advance_clock("2h")
    cluster.heal()
    key.wait_for_current(material_id)
    assert key.key_states() == {US: "Enabled", EU: "PendingImport"}


def test_import_again_unblocks_a_rotation_before_it_fills_a_new_replica(cluster, tmp_path):
    key, material = KeySet(cluster, US, EU), new_material()
    material_id = key.import_everywhere(material)
    cluster.cut_off(EU)
    key.delete_material(EU, material_id)
    key.rotate()
    cluster.heal()
    key.at(US).replicate_key(KeyId=key.key_id, ReplicaRegion=AP)
    key.regions.append(AP)
    says(cluster, key.key_id, f"The replica in {AP} was added during a rotation")
    for name, content in {"old": key.first_material, "new": material}.items():
        (tmp_path / name).write_bytes(content)
    files = [f"--material={it}" for it in tmp_path.iterdir()]
    cluster.command("key", "import", key.key_id, "--again", *files)
    cluster.skip_time(ROTATION_S)
    key.wait_for_current(material_id)
    assert key.key_states() == key.everywhere("Enabled")


def test_a_rotation_without_material_accepts_no_further_request(cluster):
    key = KeySet(cluster, US, EU)
    material_id = key.import_everywhere(new_material())
    cluster.command("chaos", "slow-rotations", US, "10m")
    key.rotate()
    key.delete_material(US, material_id)
    says(cluster, key.key_id, "The key material of the running rotation was deleted")
    key.import_new(new_material())
    assert rotation_runs(key.at(US), key.key_id)
    with refused("KMSInvalidStateException"):
        key.rotate()


@pytest.mark.parametrize(
    ("fault", "region"),
    [
        (f"cut {US} {EU}", EU),
        (f"cut {EU} {US} --one-way", EU),
        (f"crash {EU}", EU),
        (f"stretch {EU} prepare --key of-KEY", EU),
        (f"stretch {US} prepare", US),
        (f"hold-material {EU}", EU),
        (f"refuse {US} ThrottlingException --operation RotateKeyOnDemand", US),
    ],
)
def test_a_fault_that_would_block_a_rotation_is_named(cluster, generated, fault, region):
    cluster.command("chaos", *fault.replace("KEY", generated).split())
    shown = cluster.command("key", "show", generated)
    assert f"A rotation would wait for {region}" in shown
    assert NOTHING_BLOCKS not in shown


def test_faults_on_single_nodes_are_named_as_unchecked(cluster, generated):
    cluster.command("chaos", "fill-disk", f"{EU}/1")
    assert NOTHING_BLOCKS not in says(cluster, generated, "single nodes were not checked.")


def test_an_idle_region_notices_that_an_automatic_rotation_is_near(cluster, generated):
    cluster.kms(US).enable_key_rotation(KeyId=generated, RotationPeriodInDays=90)
    cluster.advance_clock(f"{90 * 86400 - 20 * 60 - 2}s")
    says(cluster, generated, "An automatic rotation is due within 20 minutes")
    with refused("ConflictException"):
        cluster.kms(US).rotate_key_on_demand(KeyId=generated)


def test_a_fault_elsewhere_blocks_nothing(cluster, generated):
    cluster.cut_off(AP)
    assert NOTHING_BLOCKS in cluster.command("key", "show", generated)
    cluster.command("key", "rotate", generated)


def test_a_key_that_kms_would_refuse_to_rotate_says_why(cluster, generated):
    kms = cluster.kms(US)
    kms.disable_key(KeyId=generated)
    assert NOTHING_BLOCKS not in says(cluster, generated, f"until you enable it in {US}.")
    kms.schedule_key_deletion(KeyId=generated)
    assert NOTHING_BLOCKS not in says(cluster, generated, "until you cancel its deletion")
    hmac = create_key(kms, KeySpec="HMAC_256", KeyUsage="GENERATE_VERIFY_MAC")["KeyId"]
    assert NOTHING_BLOCKS not in says(cluster, hmac, "cannot be rotated on demand.")


def test_a_replica_that_is_added_during_a_rotation_says_why_it_waits(cluster, generated):
    cluster.cut_off(EU)
    cluster.kms(US).rotate_key_on_demand(KeyId=generated)
    cluster.kms(US).replicate_key(KeyId=generated, ReplicaRegion=AP)
    says(cluster, generated, f"The replica in {AP} was added during a rotation")


def test_a_move_of_the_primary_is_a_whole_sentence(cluster, generated):
    cluster.command("chaos", "stretch", EU, "updating")
    cluster.kms(US).update_primary_region(KeyId=generated, PrimaryRegion=EU)
    shown = says(cluster, generated, f"{EU} is about to become the primary region.")
    assert "decides" not in shown
    assert NOTHING_BLOCKS not in shown
