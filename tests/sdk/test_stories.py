"""Stories of a set of keys in three regions, as clients of AWS see them. A is us-east-1,
B eu-west-1, C ap-southeast-2, and all hold the first material M1. Many more stories are
scenarios: crates/meridian-sim/stories."""

import re

from calls import (
    CURRENT,
    DAY_S,
    IMPORTED,
    NEW,
    NON_CURRENT,
    PENDING_IMPORT,
    PENDING_MULTI_REGION,
    PENDING_ROTATION,
    REPLICAS_LACK_MATERIAL,
    ROTATION_S,
    current_material,
    describe,
    encrypt,
    eventually,
    import_material,
    imported_key,
    key_state,
    material_state,
    materials,
    new_material,
    refused,
    rotation_runs,
    seconds_from_now,
)
from cluster import AP, EU, SA, US
from key_set import KeySet

ROTATIONS_MAX = 25


def test_material_waits_until_the_last_replica_has_imported_it(cluster):
    """A, B and C hold M1. M2 is imported as NEW at A: it reads
    PENDING_MULTI_REGION_IMPORT_AND_ROTATION everywhere, and cannot be rotated to. B
    imports it: still so. C imports it: PENDING_ROTATION everywhere. B may not rotate, A
    may. Then M2 is CURRENT and M1 NON_CURRENT in all regions, and what was encrypted
    before opens everywhere under M1."""
    keys = KeySet(cluster, US, EU, AP)
    before = keys.encrypt_everywhere()
    material = new_material()
    m1, m2 = keys.first_id, keys.import_new(material)
    keys.wait_for_state(m2, PENDING_MULTI_REGION)
    assert keys.import_states(m2) == {US: IMPORTED, EU: PENDING_IMPORT, AP: PENDING_IMPORT}
    with refused("KMSInvalidStateException", REPLICAS_LACK_MATERIAL):
        keys.rotate()

    assert keys.import_existing(EU, material)["KeyMaterialId"] == m2
    assert keys.material_states(m2) == keys.everywhere(PENDING_MULTI_REGION)
    assert keys.import_states(m2) == {US: IMPORTED, EU: IMPORTED, AP: PENDING_IMPORT}
    with refused("KMSInvalidStateException", REPLICAS_LACK_MATERIAL):
        keys.rotate()

    keys.import_existing(AP, material)
    keys.wait_for_state(m2, PENDING_ROTATION)
    assert keys.encrypting_materials() == keys.everywhere(m1)
    not_at_a_replica = (
        f"{keys.arn(EU)} is a multi-region replica key which is not valid for RotateKeyOnDemand."
    )
    with refused("UnsupportedOperationException", not_at_a_replica):
        keys.rotate(EU)
    assert keys.rotate()["KeyId"] == keys.arn(US)

    keys.wait_for_state(m2, CURRENT)
    assert keys.material_states(m1) == keys.everywhere(NON_CURRENT)
    assert keys.encrypting_materials() == keys.everywhere(m2)
    assert keys.check_all_open_everywhere(before) == {m1}
    assert keys.check_all_open_everywhere(keys.encrypt_everywhere()) == {m2}
    rotations = keys.each(lambda kms: kms.list_key_rotations(KeyId=keys.key_id)["Rotations"])
    for rotated in rotations.values():
        assert [(it["KeyMaterialId"], it["RotationType"]) for it in rotated] == [(m2, "ON_DEMAND")]
    assert len({rotated[0]["RotationDate"] for rotated in rotations.values()}) == 1


def test_only_one_material_can_be_pending(cluster):
    """While M2 is pending at A, another NEW material is refused naming both, and so are
    M2 and M1 once more as NEW. M2 is deleted at A: it is gone at A, B and C, and the keys
    stay Enabled; M3 is then accepted as NEW, under the ID it was refused with."""
    keys = KeySet(cluster, US, EU, AP)
    arn = keys.arn(US)
    second, third = new_material(), new_material()
    m2 = keys.import_new(second)
    keys.wait_until_known(EU, m2)
    keys.import_existing(EU, second)
    m2_is_pending = re.compile(
        r"New key material \(id: ([0-9a-f]{64})\) cannot be imported into KMS key "
        + re.escape(arn)
        + rf", because another key material \(id: {m2}\) is pending rotation\."
    )
    with refused("KMSInvalidStateException", m2_is_pending) as refusal:
        keys.import_new(third)
    for material, material_id in ((second, m2), (keys.first_material, keys.first_id)):
        already = (
            f"Key material (id: {material_id}) being imported as NEW_KEY_MATERIAL is already "
            f"associated with KMS key {arn}."
        )
        with refused("IncorrectKeyMaterialException", already):
            keys.import_new(material)

    keys.delete_material(US, m2)
    eventually(lambda: keys.material_states(m2), keys.everywhere(None))
    assert keys.key_states() == keys.everywhere("Enabled")
    m3 = keys.import_new(third)
    keys.wait_for_state(m3, PENDING_MULTI_REGION)
    refused_as = m2_is_pending.fullmatch(refusal.value.response["Error"]["Message"])
    assert refused_as.group(1) == m3


def test_a_key_rotates_on_demand_25_times(own_cluster):
    """25 imported materials are rotated in; the 26th is accepted as pending, and its
    rotation refused."""
    kms = own_cluster.kms(US)
    key_id, _ = imported_key(kms)
    for _ in range(ROTATIONS_MAX):
        imported = import_material(kms, key_id, new_material(), **NEW)["KeyMaterialId"]
        kms.rotate_key_on_demand(KeyId=key_id)
        own_cluster.advance_clock("3s")
        assert current_material(kms, key_id) == imported
    too_many = import_material(kms, key_id, new_material(), **NEW)["KeyMaterialId"]
    arn = describe(kms, key_id)["Arn"]
    limit = (
        "The on-demand rotations limit has been reached for the given keyId. "
        f"No more on-demand rotations can be performed for this key: {arn}"
    )
    with refused("LimitExceededException", limit):
        kms.rotate_key_on_demand(KeyId=key_id)
    assert material_state(kms, key_id, too_many) == (PENDING_ROTATION, IMPORTED)
    assert len(materials(kms, key_id)) == ROTATIONS_MAX + 2
    assert len(kms.list_key_rotations(KeyId=key_id)["Rotations"]) == ROTATIONS_MAX


def test_a_rotation_waits_for_a_cut_off_region_while_all_encrypt_under_the_old_material(links):
    """C is unreachable when A rotates: the rotation is in progress, all regions keep
    encrypting under M1, another Rotate succeeds and changes nothing. After healing the
    rotation completes by itself, once."""
    keys = KeySet(links, US, EU, AP)
    m1, m2 = keys.first_id, keys.import_everywhere(new_material())
    ciphertexts = keys.encrypt_everywhere()
    links.cut_off(AP)
    keys.rotate()
    eventually(
        lambda: keys.each(lambda kms: rotation_runs(kms, keys.key_id)),
        {US: True, EU: True, AP: False},
    )
    started = rotation_start(keys, US)

    assert keys.encrypting_materials() == keys.everywhere(m1)
    assert keys.rotate()["KeyId"] == keys.arn(US)
    assert rotation_start(keys, US) == started
    assert keys.material_states(m2) == keys.everywhere(PENDING_ROTATION)
    assert keys.key_states() == keys.everywhere("Enabled")
    ciphertexts |= keys.encrypt_everywhere()
    assert keys.check_all_open_everywhere(ciphertexts) == {m1}

    links.heal()
    links.skip_time(ROTATION_S)
    keys.wait_for_state(m2, CURRENT)
    assert keys.material_states(m1) == keys.everywhere(NON_CURRENT)
    assert keys.each(lambda kms: rotation_runs(kms, keys.key_id)) == keys.everywhere(False)
    ciphertexts |= keys.encrypt_everywhere()
    assert keys.check_all_open_everywhere(ciphertexts) == {m1, m2}
    for rotated in keys.each(lambda kms: kms.list_key_rotations(KeyId=keys.key_id)).values():
        assert [it["KeyMaterialId"] for it in rotated["Rotations"]] == [m2]
        assert rotated["Rotations"][0]["RotationDate"] > started


def rotation_start(keys: KeySet, region: str):
    status = keys.at(region).get_key_rotation_status(KeyId=keys.key_id)
    assert set(status) - {"ResponseMetadata"} == {
        "KeyId",
        "KeyRotationEnabled",
        "OnDemandRotationStartDate",
    }
    return status["OnDemandRotationStartDate"]


def test_a_region_that_cannot_be_reached_gets_its_replica_later_and_no_primary_role(links):
    """Moving the primary role to a region needs its answer; without it the call fails as a
    fault that may be retried, and changes nothing. A replica is promised at once, and is
    there once the region can be reached."""
    keys = KeySet(links, US, EU, AP)
    links.cut_off(SA)
    links.cut_off(EU)
    at_a, at_d = keys.at(US), links.kms(SA)
    before = at_a.describe_key(KeyId=keys.key_id)["KeyMetadata"]
    with refused("KMSInternalException", status=500):
        at_a.update_primary_region(KeyId=keys.key_id, PrimaryRegion=EU)
    assert at_a.describe_key(KeyId=keys.key_id)["KeyMetadata"] == before
    answer = at_a.replicate_key(KeyId=keys.key_id, ReplicaRegion=SA)
    assert answer["ReplicaKeyMetadata"]["KeyState"] == "Creating"
    with refused("NotFoundException"):
        at_d.describe_key(KeyId=keys.key_id)

    links.heal()
    eventually(lambda: key_state(at_d, keys.key_id), "PendingImport")


def test_a_region_whose_old_material_expires_waits_for_it_alone(own_cluster):
    """After the rotation to M2, M1 expires at C: C is PendingImport and all cryptography
    there fails, A and B are unaffected. M1 is imported again: Enabled."""
    keys = KeySet(own_cluster, US, EU, AP)
    at_c, m1 = keys.at(AP), keys.first_id
    old = encrypt(at_c, keys.key_id)
    valid_to = seconds_from_now(at_c, keys.key_id, 10 * DAY_S)
    keys.import_existing(AP, keys.first_material, ValidTo=valid_to)
    m2 = keys.import_everywhere(new_material())
    keys.rotate()
    keys.wait_for_state(m2, CURRENT)
    young = encrypt(at_c, keys.key_id)

    own_cluster.advance_clock("11d")
    eventually(keys.key_states, {US: "Enabled", EU: "Enabled", AP: "PendingImport"})
    assert material_state(at_c, keys.key_id, m1) == (NON_CURRENT, IMPORTED)
    pending_import = f"{keys.arn(AP)} is pending import."
    for call in (
        lambda: encrypt(at_c, keys.key_id),
        lambda: at_c.decrypt(CiphertextBlob=old),
        lambda: at_c.decrypt(CiphertextBlob=young),
        lambda: at_c.generate_data_key(KeyId=keys.key_id, KeySpec="AES_256"),
        lambda: at_c.re_encrypt(CiphertextBlob=young, DestinationKeyId=keys.key_id),
    ):
        with refused("KMSInvalidStateException", pending_import):
            call()
    for region in (US, EU):
        assert keys.at(region).decrypt(CiphertextBlob=old)["KeyMaterialId"] == m1

    keys.import_existing(AP, keys.first_material)
    assert keys.key_states() == keys.everywhere("Enabled")
    assert at_c.decrypt(CiphertextBlob=old)["KeyMaterialId"] == m1
    assert keys.encrypting_materials() == keys.everywhere(m2)
