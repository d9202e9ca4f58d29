"""GetKeyLastUsage: the last successful cryptographic operation with a key."""

import pytest

from calls import create_key, encrypt, eventually, members, refused, replicate
from cluster import EU, Cluster, started


def usage(kms, key_id: str) -> dict:
    return kms.get_key_last_usage(KeyId=key_id)["KeyLastUsage"]


def test_a_key_that_was_never_used_says_since_when_it_is_watched(kms):
    key = create_key(kms)
    answer = kms.get_key_last_usage(KeyId=key["Arn"])
    assert members(answer) == {"KeyId", "KeyLastUsage", "TrackingStartDate", "KeyCreationDate"}
    assert answer["KeyId"] == key["KeyId"]
    assert answer["KeyLastUsage"] == {}
    assert answer["TrackingStartDate"] == answer["KeyCreationDate"] == key["CreationDate"]


def test_the_last_use_is_told_with_its_request(kms):
    key_id = create_key(kms)["KeyId"]
    ciphertext = encrypt(kms, key_id)
    assert usage(kms, key_id)["Operation"] == "Encrypt"
    opened = kms.decrypt(CiphertextBlob=ciphertext)
    last = usage(kms, key_id)
    assert set(last) == {"Operation", "Timestamp", "CloudTrailEventId", "KmsRequestId"}
    assert last["Operation"] == "Decrypt"
    assert last["KmsRequestId"] == opened["ResponseMetadata"]["RequestId"]
    assert last["CloudTrailEventId"] != last["KmsRequestId"]


def test_both_keys_of_a_re_encryption_are_used(kms):
    source, destination = create_key(kms)["KeyId"], create_key(kms)["KeyId"]
    kms.re_encrypt(CiphertextBlob=encrypt(kms, source), DestinationKeyId=destination)
    assert usage(kms, source)["Operation"] == usage(kms, destination)["Operation"] == "ReEncrypt"


def test_neither_a_refusal_nor_a_dry_run_nor_management_is_a_use(kms):
    key_id = create_key(kms)["KeyId"]
    with refused("DryRunOperationException"):
        kms.encrypt(KeyId=key_id, Plaintext=b"x", DryRun=True)
    kms.describe_key(KeyId=key_id)
    kms.disable_key(KeyId=key_id)
    with refused("DisabledException"):
        encrypt(kms, key_id)
    assert usage(kms, key_id) == {}


def test_uses_in_another_region_do_not_count(kms, cluster):
    key_id = create_key(kms, MultiRegion=True)["KeyId"]
    eu = cluster.kms(EU)
    replicate(kms, key_id, eu)
    encrypt(eu, key_id)
    assert usage(eu, key_id)["Operation"] == "Encrypt"
    assert usage(kms, key_id) == {}


@pytest.mark.slow
def test_a_use_at_any_node_is_known_to_the_region_before_long(kms, cluster):
    key_id = create_key(kms)["KeyId"]
    region = cluster.region_status("us-east-1")
    nodes = [cluster.kms("us-east-1", address=node["address"]) for node in region["nodes"]]
    for node in nodes:
        made = node.generate_data_key(KeyId=key_id, KeySpec="AES_256")
        request_id = made["ResponseMetadata"]["RequestId"]
        for asked in nodes:
            eventually(lambda it=asked: usage(it, key_id)["KmsRequestId"], request_id)


@pytest.mark.parametrize(("profile", "minutes"), [("aws-typical", 10), ("aws-worst", 30)])
def test_a_profile_delays_a_use_and_keeps_the_one_before(tmp_path, profile, minutes):
    with started(Cluster(tmp_path, (EU,), 1)) as cluster:
        kms = cluster.kms(EU)
        key_id = create_key(kms)["KeyId"]

        def shown():
            return {usage(kms, key_id).get("Operation") for _ in range(10)}

        cluster.command("chaos", "profile", profile)
        ciphertext = encrypt(kms, key_id)
        cluster.advance_clock(f"{minutes - 4}m")
        assert shown() == {None}
        cluster.advance_clock("5m")
        for _ in range(8):
            kms.decrypt(CiphertextBlob=ciphertext)
            assert shown() == {"Encrypt"}
        cluster.advance_clock(f"{minutes + 1}m")
        assert shown() == {"Decrypt"}
        encrypt(kms, key_id)
        cluster.heal()
        assert shown() == {"Encrypt"}
