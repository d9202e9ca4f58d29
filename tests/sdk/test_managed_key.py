"""AWS managed keys: made when they are first named, used by their service alone, and managed
by nobody."""

from calls import describe, refused
from cluster import EU

OWN = "200000000013"


def test_the_alias_of_a_service_makes_its_key(cluster):
    kms = cluster.kms(EU, OWN)
    targets = lambda: {  # noqa: E731
        it["AliasName"]: it.get("TargetKeyId") for it in kms.list_aliases()["Aliases"]
    }
    assert targets()["alias/aws/s3"] is None
    shown = describe(kms, "alias/aws/s3")
    assert (shown["KeyManager"], shown["KeyState"]) == ("AWS", "Enabled")
    assert targets()["alias/aws/s3"] == shown["KeyId"]
    assert not kms.get_key_rotation_status(KeyId=shown["KeyId"])["KeyRotationEnabled"]
    for call in (kms.disable_key, kms.schedule_key_deletion, kms.rotate_key_on_demand):
        with refused("AccessDeniedException"):
            call(KeyId=shown["KeyId"])
    with refused("AccessDeniedException"):
        kms.encrypt(KeyId="alias/aws/s3", Plaintext=b"x")
    with refused("NotFoundException"):
        kms.encrypt(KeyId="alias/aws/nothing", Plaintext=b"x")


def test_other_services_are_listed_once_they_have_a_key(cluster):
    kms = cluster.kms(EU, "200000004913")
    services = "cloud9 codeartifact dax ecr kendra lex mq ses timestream"
    aliases = {f"alias/aws/{it}" for it in services.split()}
    assert not aliases & {it["AliasName"] for it in kms.list_aliases()["Aliases"]}
    assert {describe(kms, it)["KeyManager"] for it in aliases} == {"AWS"}
    assert aliases <= {it["AliasName"] for it in kms.list_aliases()["Aliases"]}
