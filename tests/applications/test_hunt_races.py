"""What a hunt makes of races. test_race_pairs.py checks which pairs of KMS operations are races."""

import json
import re
import sys
import textwrap

import pytest

from cluster import EU, US, binary
from harness import CLIENT
from hunting import Project
from iam_calls import OPEN_ACCOUNT, document, policy, trusting

KEY, OTHER_KEY = "mrk-" + "1" * 32, "mrk-" + "2" * 32
HAS_TAG = {"StringEquals": {"aws:ResourceTag/team": "mail"}}
ROLE_POLICY = document(
    policy("Allow", ["kms:TagResource", "kms:CreateGrant"]),
    policy("Allow", "kms:Encrypt", Condition=HAS_TAG),
)
ACCOUNT = {
    "id": OPEN_ACCOUNT,
    "roles": [{"name": "app", "trust": trusting(OPEN_ACCOUNT), "policies": [ROLE_POLICY]}],
    "users": [{"name": "ann", "policies": [document(policy("Allow", "kms:ListKeys"))]}],
}
SEED = {
    "version": 4,
    "authorization": "open",
    "accounts": [ACCOUNT],
    "keys": [{"id": KEY, "region": US}, {"id": OTHER_KEY, "region": US, "state": "Disabled"}],
}
HEADER = f"""
import time
import boto3
from botocore.exceptions import ClientError

KEY, OTHER_KEY = {KEY!r}, {OTHER_KEY!r}
kms = boto3.client("kms")

def once(call):
    return call()

def retry(call):
    for _ in range(60):
        try:
            return call()
        except ClientError:
            time.sleep(1)
    return call()
"""


def application(directory, source, header=HEADER):
    files = {"app.py": header + textwrap.dedent(source), "seed.json": json.dumps(SEED)}
    return Project.of_files(directory, files)


def hunt(project, *options, code, only="stale-read"):
    cluster = ("--seed-file", "seed.json", "--nodes-per-region", "1")
    command = ("--", sys.executable, "app.py")
    return project.hunt("--only", only, *cluster, *options, *command, code=code)


def outline(race):
    return race["write"]["operation"], race["request"]["operation"], race["stale_answer"]


def line_of(project, text):
    lines = (project.directory / "app.py").read_text().splitlines()
    [number] = [number for number, line in enumerate(lines, 1) if text in line]
    return number


def test_a_finding_names_both_lines_and_both_answers_and_can_be_repeated(tmp_path):
    source = """
        kms.create_alias(AliasName="alias/x", TargetKeyId=KEY)
        kms.list_aliases(KeyId=KEY)["Aliases"][0]
    """
    project = application(tmp_path, source)
    result = hunt(project, code=1)
    [finding] = result["findings"]
    race = finding["race"]
    write, read = line_of(project, "create_alias"), line_of(project, "list_aliases")
    assert [race[it]["location"]["line"] for it in ("write", "request")] == [write, read]
    assert (race["answer"], race["stale_answer"]) == ("1 Aliases", "0 Aliases")
    assert result["races"] == [race | {"tested": True}]
    for text in (f"app.py:{write}", f"app.py:{read}", "1 Aliases", "0 Aliases"):
        assert text in result["printed"]
    assert "1 of 1 race tested" in result["printed"]
    assert "IndexError" in project.repeat(finding).stderr


def test_access_that_depends_on_a_new_tag_is_found(tmp_path):
    source = """
        kms.tag_resource(KeyId=KEY, Tags=[{"TagKey": "team", "TagValue": "mail"}])
        kms.encrypt(KeyId=KEY, Plaintext=b"x")
    """
    [finding] = hunt(application(tmp_path, source), "--role", "app", code=1)["findings"]
    assert outline(finding["race"]) == ("TagResource", "Encrypt", "AccessDeniedException")


def test_a_new_grant_races_only_without_its_token(tmp_path):
    source = f"""
        role = "arn:aws:iam::{OPEN_ACCOUNT}:role/app"
        grant = kms.create_grant(KeyId=KEY, GranteePrincipal=role, Operations=["Encrypt"])
        kms.encrypt(KeyId=KEY, Plaintext=b"token", GrantTokens=[grant["GrantToken"]])
        kms.encrypt(KeyId=KEY, Plaintext=b"no token")
    """
    project = application(tmp_path, source)
    [race] = hunt(project, "--role", "app", "--budget", "1ms", code=0)["races"]
    assert outline(race) == ("CreateGrant", "Encrypt", "AccessDeniedException")
    assert race["request"]["location"]["line"] == line_of(project, "no token")


NEW_ROLE = f"""
    trust = {trusting(OPEN_ACCOUNT)!r}
    role = boto3.client("iam").create_role(RoleName="new", AssumeRolePolicyDocument=trust)["Role"]
    sts = boto3.client("sts")
    attempt(lambda: sts.assume_role(RoleArn=role["Arn"], RoleSessionName="session"))
    kms.list_keys()
"""
NEW_ACCESS_KEY = """
    key = boto3.client("iam").create_access_key(UserName="ann")["AccessKey"]
    as_ann = boto3.client(
        "kms", aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"]
    )
    attempt(lambda: as_ann.list_keys())
"""
iam_races = pytest.mark.parametrize(
    ("source", "race"),
    [
        (NEW_ROLE, ("CreateRole", "AssumeRole", "AccessDenied")),
        (NEW_ACCESS_KEY, ("CreateAccessKey", "ListKeys", "UnrecognizedClientException")),
    ],
    ids=["role", "access-key"],
)


@iam_races
def test_the_use_of_a_new_principal_is_found(tmp_path, source, race):
    [finding] = hunt(application(tmp_path, source.replace("attempt", "once")), code=1)["findings"]
    assert outline(finding["race"]) == race


@iam_races
def test_a_retried_use_of_a_new_principal_is_no_finding(tmp_path, source, race):
    result = hunt(application(tmp_path, source.replace("attempt", "retry")), code=0)
    assert result["warnings"] == []
    assert [(outline(it), it["tested"]) for it in result["races"]] == [(race, True)]


def test_a_new_access_key_races_with_get_caller_identity(tmp_path):
    source = NEW_ACCESS_KEY.replace('"kms"', '"sts"').replace("list_keys", "get_caller_identity")
    project = application(tmp_path, source.replace("attempt", "once") + "    kms.list_keys()")
    [finding] = hunt(project, code=1)["findings"]
    expected = ("CreateAccessKey", "GetCallerIdentity", "InvalidClientTokenId")
    assert outline(finding["race"]) == expected


def test_the_released_stale_fault_accepts_a_newer_access_key(tmp_path):
    source = "    kms.create_key()" + NEW_ACCESS_KEY.replace("attempt", "once")
    project = application(tmp_path, source)
    fault = {"region": US, "operation": "CreateKey", "effect": {"stale": "WHOLE"}}
    scenario = {"version": 4, "name": "stale", "test_faults": [fault]}
    (tmp_path / "stale.json").write_text(json.dumps(scenario))
    options = ("--seed-file", "seed.json", "--scenario", "stale.json")
    project.run([binary(), "test", *options, "--", sys.executable, "app.py"], code=0)


def test_a_list_misses_its_writes_in_their_order(tmp_path):
    source = """
        kms.tag_resource(KeyId=KEY, Tags=[{"TagKey": "a", "TagValue": "1"}])
        kms.tag_resource(KeyId=KEY, Tags=[{"TagKey": "b", "TagValue": "2"}])
        assert kms.list_resource_tags(KeyId=KEY)["Tags"][0]["TagKey"] == "a"
    """
    result = hunt(application(tmp_path, source), code=1)
    answers = [(it["stale_answer"], it["tested"]) for it in result["races"]]
    assert answers == [("0 Tags", True), ("1 Tags", True)]
    [finding] = result["findings"]
    assert "IndexError" in finding["failure"]


def test_a_loop_can_miss_what_it_has_seen(tmp_path):
    source = """
        kms.enable_key(KeyId=OTHER_KEY)
        successes = 0
        while successes < 2:
            try:
                kms.encrypt(KeyId=OTHER_KEY, Plaintext=b"x")
                successes += 1
            except ClientError:
                if successes:
                    raise
    """
    [warning] = hunt(application(tmp_path, source), code=0)["warnings"]
    assert "after another request has seen it" in warning["name"]


def test_an_operation_is_not_prolonged_if_no_answer_depends_on_its_end(tmp_path):
    source = """
        kms.rotate_key_on_demand(KeyId=KEY)
        kms.list_resource_tags(KeyId=KEY)
    """
    result = hunt(application(tmp_path, source), only="replication-lag", code=0)
    assert result["status"] == "nothing_to_try"


def test_the_destination_of_re_encrypt_can_be_stale(tmp_path):
    source = """
        ciphertext = kms.encrypt(KeyId=KEY, Plaintext=b"x")["CiphertextBlob"]
        kms.enable_key(KeyId=OTHER_KEY)
        kms.re_encrypt(CiphertextBlob=ciphertext, DestinationKeyId=OTHER_KEY)
    """
    [finding] = hunt(application(tmp_path, source), code=1)["findings"]
    assert outline(finding["race"]) == ("EnableKey", "ReEncrypt", "DisabledException")


def test_the_hundredth_read_can_be_stale(tmp_path):
    source = """
        kms.enable_key(KeyId=OTHER_KEY)
        for _ in range(99):
            retry(lambda: kms.encrypt(KeyId=OTHER_KEY, Plaintext=b"x"))
        kms.encrypt(KeyId=OTHER_KEY, Plaintext=b"hundredth")
    """
    project = application(tmp_path, source)
    result = hunt(project, code=0)
    [warning] = result["warnings"]
    assert warning["race"]["request"]["location"]["line"] == line_of(project, "hundredth")
    assert "2 of 2 races tested" in result["printed"]


def test_no_fault_is_planned_where_no_answer_changes(tmp_path):
    source = """
        kms.enable_key(KeyId=KEY)
        kms.tag_resource(KeyId=KEY, Tags=[{"TagKey": "team", "TagValue": "mail"}])
        try:
            kms.cancel_key_deletion(KeyId=KEY)
        except kms.exceptions.KMSInvalidStateException:
            kms.describe_key(KeyId=KEY)
        kms.encrypt(KeyId=KEY, Plaintext=b"x")
        kms.list_resource_tags(KeyId=OTHER_KEY)
    """
    result = hunt(application(tmp_path, source), only="stale-read,replication-lag", code=0)
    assert result["races"] == []
    assert {it["planned"] for it in result["kinds"]} == {0}


@pytest.mark.parametrize(("writes", "has_gap"), [(32, False), (33, True)])
def test_writes_beyond_the_look_back_are_a_gap(tmp_path, writes, has_gap):
    source = f"""
        for number in range({writes}):
            kms("UpdateKeyDescription", KeyId={KEY!r}, Description=str(number))
        kms("DescribeKey", KeyId={KEY!r})
    """
    result = hunt(application(tmp_path, source, CLIENT), "--budget", "1ms", code=0)
    assert any("last 32" in str(it) for it in result["gaps"]) == has_gap


def test_finding_a_race_uses_no_key_and_leaves_no_audit_record(tmp_path):
    # The older state would serve the first Encrypt. The second shows when uses have become visible.
    source = f"""
        kms("DisableKey", KeyId={KEY!r})
        assert kms("Encrypt", KeyId={KEY!r}, Plaintext="eA==") == "DisabledException"
        kms("EnableKey", KeyId={OTHER_KEY!r})
        kms("Encrypt", KeyId={OTHER_KEY!r}, Plaintext="eA==")

        import time
        while not kms("GetKeyLastUsage", KeyId={OTHER_KEY!r}).get("KeyLastUsage"):
            time.sleep(0.1)
        assert not kms("GetKeyLastUsage", KeyId={KEY!r}).get("KeyLastUsage")
    """
    options = ("--budget", "1ms", "--audit-file", "audit.jsonl")
    result = hunt(application(tmp_path, source, CLIENT), *options, code=0)
    assert ("DisableKey", "Encrypt", "success") in map(outline, result["races"])
    records = map(json.loads, (tmp_path / "audit.jsonl").read_text().splitlines())
    errors = [it.get("errorCode") for it in records if it["eventName"] == "Encrypt"]
    assert errors == ["DisabledException", None]


def hunt_waiter(directory, polls):
    source = f"""
        eu = boto3.client("kms", region_name={EU!r})
        kms.replicate_key(KeyId=KEY, ReplicaRegion={EU!r})
        for _ in range({polls}):
            try:
                if eu.describe_key(KeyId=KEY)["KeyMetadata"]["Enabled"]:
                    break
            except eu.exceptions.NotFoundException:
                pass
            time.sleep(5)
        else:
            raise TimeoutError
    """
    return hunt(application(directory, source), only="replication-lag", code=0)


def test_a_waiter_that_gives_up_before_the_longest_delay_is_a_warning(tmp_path):
    result = hunt_waiter(tmp_path, polls=24)
    [warning] = result["warnings"]
    # 23 pauses, and the real time of the requests.
    assert re.fullmatch(r"1m 5[5-9]s|2m( \d+s)?", warning["waited"])
    assert "KeyState=Creating" in warning["race"]["stale_answer"]
    assert warning["waited"] in result["printed"]


def test_a_waiter_that_outlasts_the_longest_delay_is_no_warning(tmp_path):
    result = hunt_waiter(tmp_path, polls=150)
    assert result["warnings"] == result["gaps"] == []
    # The replica is absent, briefly Creating, and Creating for the longest delay.
    assert sum(it["tried"] for it in result["kinds"]) == 3


@pytest.mark.parametrize(
    ("version", "fields", "message"),
    [
        (5, {}, "needs version 6"),
        (6, {"operation": "Encrypt"}, "`hide` needs a write, and Encrypt changes nothing"),
        (6, {"effect": {"hide": {"from": "ListAlias"}}}, 'has no operation "ListAlias"'),
        (6, {"effect": {"hide": {"region": "Europe"}}}, '"Europe" is not a region name'),
        (6, {"effect": {"hide": {"form": "Encrypt"}}}, "unknown field `form`"),
        (6, {"until": {"requests": 1, "region": EU}}, f"must count the requests to {US}"),
    ],
)
def test_an_invalid_hide_is_explained(tmp_path, version, fields, message):
    fault = {"region": US, "operation": "CreateAlias", "effect": {"hide": {}}} | fields
    scenario = {"version": version, "name": "hide", "test_faults": [fault]}
    project = Project.of_files(tmp_path, {"hide.json": json.dumps(scenario)})
    assert message in project.run([binary(), "scenario", "check", "hide.json"], code=1).stdout
