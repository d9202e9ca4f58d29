"""What reads, writes and authorization get from an earlier state, and how that is explained."""

import json
import subprocess
import uuid
from contextlib import closing

import grpc
import pytest

from calls import (
    create_key,
    describe,
    encrypt,
    error_code,
    eventually,
    import_material,
    key_state,
    new_material,
    refused,
    replicate,
)
from cluster import ACCOUNT, EU, US, Cluster, binary, started
from grpc_client import GrpcClient, aws_code
from iam_calls import client, document, policy

LAG_S = 3600
USER = f"arn:aws:iam::{ACCOUNT}:user/mail"
TAGS = [{"TagKey": "team", "TagValue": "mail"}]
DENIED, NOT_FOUND = "AccessDeniedException", "NotFoundException"


@pytest.fixture(scope="module")
def own_cluster(tmp_path_factory):
    with started(Cluster(tmp_path_factory.mktemp("stale"), (US, EU), 3)) as cluster:
        yield cluster


@pytest.fixture
def kms(links):
    return links.kms(US)


@pytest.fixture(scope="module")
def user(own_cluster):
    """A client that may encrypt only with a key that has the tag or any alias."""
    conditions = [
        {"StringEquals": {"aws:ResourceTag/team": "mail"}},
        {"ForAnyValue:StringLike": {"kms:ResourceAliases": "alias/*"}},
    ]
    allowed = document(*(policy("Allow", "kms:Encrypt", Condition=it) for it in conditions))
    iam = client(own_cluster, "iam", aws_access_key_id=ACCOUNT)
    iam.create_user(UserName="mail")
    iam.put_user_policy(UserName="mail", PolicyName="own", PolicyDocument=allowed)
    key = iam.create_access_key(UserName="mail")["AccessKey"]
    return own_cluster.kms(US, key["AccessKeyId"], secret=key["SecretAccessKey"])


@pytest.fixture
def alias():
    return f"alias/{uuid.uuid4()}"


def stale(cluster, *flags):
    cluster.command("chaos", "stale", US, f"{LAG_S}s", *flags)


def skip(cluster, seconds=LAG_S):
    # A follower's lag counts from when it applies a change.
    for region in cluster.regions:
        eventually(
            lambda region=region: cluster.region_status(region)["nodes"],
            lambda nodes: len({it["applied_index"] for it in nodes}) == 1,
        )
    cluster.skip_time(seconds)


def grant(kms, key):
    return kms.create_grant(
        KeyId=key,
        GranteePrincipal=USER,
        RetiringPrincipal=USER,
        Operations=["Encrypt"],
    )


def encrypt_error(kms, arn, **parameters):
    return error_code(lambda: encrypt(kms, arn, **parameters))


def aliases(kms, key):
    return [it["AliasName"] for it in kms.list_aliases(KeyId=key)["Aliases"]]


# Each gives the user access to a key.
SHARE = {
    "tag": lambda kms, key, _: kms.tag_resource(KeyId=key, Tags=TAGS),
    "alias": lambda kms, key, alias: kms.create_alias(AliasName=alias, TargetKeyId=key),
    "grants": lambda kms, key, _: grant(kms, key),
}
LIST = {
    "tag": lambda kms, key: kms.list_resource_tags(KeyId=key)["Tags"],
    "alias": aliases,
    "grants": lambda kms, key: kms.list_grants(KeyId=key)["Grants"],
}


@pytest.mark.parametrize("age", ["older", "new"])
@pytest.mark.parametrize("part", SHARE)
def test_a_stale_part_is_not_listed_and_gives_no_access(links, kms, user, alias, part, age):
    older = create_key(kms)["Arn"]
    stale(links, "--part", part)
    key = older if age == "older" else create_key(kms)["Arn"]
    SHARE[part](kms, key, alias)
    assert (LIST[part](kms, key), encrypt_error(user, key)) == ([], DENIED)
    skip(links)
    assert (len(LIST[part](kms, key)), encrypt_error(user, key)) == (1, None)


@pytest.mark.parametrize("part", SHARE)
def test_stale_authorization_lags_behind_the_lists(links, kms, user, alias, part):
    stale(links, "--part", "authorization")
    key = create_key(kms)["Arn"]
    SHARE[part](kms, key, alias)
    assert (len(LIST[part](kms, key)), encrypt_error(user, key)) == (1, DENIED)
    skip(links)
    assert encrypt_error(user, key) is None


def test_a_new_key_has_the_tags_that_it_was_created_with(links, kms):
    stale(links, "--part", "tag")
    key = create_key(kms, Tags=TAGS)["KeyId"]
    kms.untag_resource(KeyId=key, TagKeys=["team"])
    assert kms.list_resource_tags(KeyId=key)["Tags"] == TAGS


def test_a_new_key_lacks_its_imported_material(links, kms):
    stale(links, "--part", "materials")
    key = create_key(kms, Origin="EXTERNAL")["Arn"]
    import_material(kms, key, new_material())
    with refused("KMSInvalidStateException", f"{key} is pending import."):
        encrypt(kms, key)
    skip(links)
    assert encrypt(kms, key)


@pytest.mark.parametrize("part", ["whole", "grants", "authorization"])
def test_a_grant_token_works_at_once(links, kms, user, part):
    key = create_key(kms)["Arn"]
    stale(links, "--part", part, "--writes")
    token = grant(kms, key)["GrantToken"]
    assert encrypt_error(user, key) == DENIED
    assert encrypt_error(user, key, GrantTokens=[token]) is None
    user.retire_grant(GrantToken=token)
    links.heal()
    assert kms.list_grants(KeyId=key)["Grants"] == []


@pytest.mark.parametrize("part", ["whole", "key-state"])
@pytest.mark.parametrize("side", ["SourceKeyId", "DestinationKeyId"])
def test_both_keys_of_a_reencryption_can_be_stale(links, kms, side, part):
    keys = {it: create_key(kms)["Arn"] for it in ("SourceKeyId", "DestinationKeyId")}
    request = {
        "CiphertextBlob": encrypt(kms, keys["SourceKeyId"]),
        "DestinationKeyId": keys["DestinationKeyId"],
    }
    kms.disable_key(KeyId=keys[side])
    stale(links, "--part", part)
    kms.enable_key(KeyId=keys[side])
    with refused("DisabledException", f"{keys[side]} is disabled."):
        kms.re_encrypt(**request)
    skip(links)
    assert kms.re_encrypt(**request)["KeyId"] == keys["DestinationKeyId"]


def test_a_write_misses_a_new_key_at_every_node(links, kms, alias):
    nodes = [links.kms(US, address=it["address"]) for it in links.region_status(US)["nodes"]]
    assert len(nodes) == 3
    stale(links, "--writes")
    for node in nodes:
        key = create_key(kms)["Arn"]
        with refused(NOT_FOUND, f"Key '{key}' does not exist"):
            node.create_alias(AliasName=alias, TargetKeyId=key)
    skip(links)
    # The name is still free.
    kms.create_alias(AliasName=alias, TargetKeyId=key)


def test_a_follower_that_is_behind_misses_the_write_too(links, alias):
    status = links.region_status(US)
    nodes = {it["id"]: links.kms(US, address=it["address"]) for it in status["nodes"]}
    leader = nodes.pop(status["leader"])
    number, follower = nodes.popitem()
    stale(links, "--writes")
    link = {"from": f"{US}/{status['leader']}", "to": f"{US}/{number}"}
    with links.fault(link=link, delay={"by_ms": 50}):
        key = create_key(leader)["KeyId"]
        with refused(NOT_FOUND):
            follower.create_alias(AliasName=alias, TargetKeyId=key)


@pytest.mark.parametrize("part", ["whole", "key-state"])
def test_a_write_gets_the_older_error_and_has_no_effect(links, kms, part):
    key = create_key(kms)["Arn"]
    kms.disable_key(KeyId=key)
    stale(links, "--part", part, "--writes")
    kms.enable_key(KeyId=key)
    with refused("DisabledException", f"{key} is disabled."):
        kms.enable_key_rotation(KeyId=key)
    skip(links)
    assert not kms.get_key_rotation_status(KeyId=key)["KeyRotationEnabled"]
    kms.enable_key_rotation(KeyId=key)


def test_a_write_that_the_older_state_accepts_is_decided_on_the_true_state(links, kms, alias):
    first, second = (create_key(kms)["KeyId"] for _ in range(2))
    stale(links, "--writes")
    kms.create_alias(AliasName=alias, TargetKeyId=first)
    with refused("AlreadyExistsException"):
        kms.create_alias(AliasName=alias, TargetKeyId=second)
    links.heal()
    assert describe(kms, alias)["KeyId"] == first


@pytest.mark.parametrize(
    "fault", [f"stale {US} 1h", "profile aws-typical", "profile aws-worst", "profile adversarial"]
)
def test_other_faults_and_profiles_spare_writes(links, kms, alias, fault):
    links.command("chaos", *fault.split())
    for it in json.loads(links.get("/chaos/faults")[1])["faults"]:
        if "calls" in it:
            links.http("DELETE", f"/chaos/faults/{it['id']}")
    # A profile strikes only some requests.
    for _ in range(10):
        kms.create_alias(AliasName=alias, TargetKeyId=create_key(kms)["KeyId"])
        kms.delete_alias(AliasName=alias)


@pytest.mark.parametrize(("name", "mark"), [("orders", None), ("cli", "true")])
def test_grpc_gets_the_older_error_and_only_own_clients_learn_why(links, kms, name, mark):
    stale(links, "--writes")
    key = create_key(kms)["Arn"]
    with closing(GrpcClient(links.address)) as stub, pytest.raises(grpc.RpcError) as caught:
        stub.call(US, "DisableKey", [("x-meridian-client", name)], key_id=key)
    error = caught.value
    assert (aws_code(error), error.details()) == (NOT_FOUND, f"Key '{key}' does not exist")
    assert dict(error.trailing_metadata()).get("x-meridian-stale") == mark
    skip(links)
    assert key_state(kms, key) == "Enabled"


@pytest.mark.serial
def test_always_stale_lags_two_seconds_and_four_for_authorization(links, kms, user, alias):
    key = create_key(kms)["Arn"]
    assert encrypt_error(user, key) == DENIED
    links.command("chaos", "profile", "always-stale")
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    skip(links, 1)
    assert aliases(kms, key) == []
    with refused(NOT_FOUND):
        kms.update_alias(AliasName=alias, TargetKeyId=key)
    skip(links, 1)
    assert aliases(kms, key) == [alias]
    kms.update_alias(AliasName=alias, TargetKeyId=key)
    skip(links, 1)
    assert encrypt_error(user, key) == DENIED
    skip(links, 1)
    assert encrypt_error(user, key) is None


@pytest.mark.serial
def test_always_stale_shows_a_change_later_in_another_region(links, kms):
    key = create_key(kms, MultiRegion=True)["KeyId"]
    replicate(kms, key, links.kms(EU))

    def shown():
        statuses = [links.kms(it).get_key_rotation_status(KeyId=key) for it in (US, EU)]
        return [it["KeyRotationEnabled"] for it in statuses]

    links.command("chaos", "profile", "always-stale")
    kms.enable_key_rotation(KeyId=key)
    skip(links, 2)
    assert shown() == [True, False]
    skip(links, 0.6)
    assert shown() == [True, True]


def explanation(cluster, response):
    def logged():
        requests = json.loads(cluster.get("/requests")[1])["requests"]
        return [it for it in requests if it["id"] == response["ResponseMetadata"]["RequestId"]]

    [request] = eventually(logged, bool)
    return request.get("explanation")


def miss_enable_key(cluster, part="whole"):
    """The responses of a write and a read that miss EnableKey, among other writes."""
    kms = cluster.kms(US)
    key = create_key(kms)["KeyId"]
    kms.disable_key(KeyId=key)
    stale(cluster, "--part", part, "--writes")
    create_key(kms)
    kms.tag_resource(KeyId=key, Tags=TAGS)
    kms.enable_key(KeyId=key)
    kms.untag_resource(KeyId=key, TagKeys=["team"])
    create_key(kms)
    with refused("DisabledException") as caught:
        kms.enable_key_rotation(KeyId=key)
    return caught.value.response, kms.describe_key(KeyId=key)


@pytest.mark.parametrize("part", ["whole", "key-state"])
def test_the_request_log_names_the_missed_write(links, part):
    write, read = (explanation(links, it) for it in miss_enable_key(links, part))
    assert "checked this write against stale data" in write["text"]
    assert "served a stale read" in read["text"]
    for it in write, read:
        assert (it["cause"], it["certainty"]) == ("stale_read", "certain")
        assert ": EnableKey." in it["text"]


def test_a_real_error_is_not_blamed_on_staleness(links, kms):
    key = create_key(kms)["KeyId"]
    kms.disable_key(KeyId=key)
    stale(links, "--writes")
    kms.tag_resource(KeyId=key, Tags=TAGS)
    with refused("DisabledException") as caught:
        kms.enable_key_rotation(KeyId=key)
    assert explanation(links, caught.value.response)["cause"] == "key_disabled"


def test_a_history_with_stale_writes_passes_and_names_the_missed_writes(tmp_path):
    history = tmp_path / "history.jsonl"
    with started(Cluster(tmp_path, (US,), 3, record=history)) as cluster:
        miss_enable_key(cluster)
        kms = cluster.kms(US)
        key = create_key(kms)["KeyId"]
        with refused(NOT_FOUND):
            kms.schedule_key_deletion(KeyId=key)
        skip(cluster)
        kms.schedule_key_deletion(KeyId=key)
        with refused("KMSInvalidStateException"):
            kms.cancel_key_deletion(KeyId=key)
        cluster.heal()
        assert key_state(kms, key) == "PendingDeletion"
    judged = subprocess.run([binary(), "judge", history], capture_output=True, text=True)
    assert judged.returncode == 0, judged.stdout + judged.stderr
    lines = [it for it in history.read_text().splitlines() if "checked this write" in it]
    for line, missed in zip(lines, ["EnableKey", "CreateKey", "ScheduleKeyDeletion"], strict=True):
        assert f": {missed}." in line
