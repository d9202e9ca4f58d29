"""The faults that the hunt derives from the cluster's model, on a suite and its repaired twin."""

import sys

import botocore.session
import pytest

from hunt_seed import SEED
from hunting import PYTEST, Project

# The test, the kind of fault, and the rule and a part of the sentence of each finding.
CASES = [
    ("pages", "short-pages", [("pagination", "needs more than one page")]),
    ("scan", "unreadable-keys", [("unreadable-key", "is denied"), ("unreadable-key", "not find")]),
    ("closed", "regions-down", [("no-failover", "closes every connection")]),
    ("silence", "regions-down", [("no-failover", "stops responding")]),
    ("refusals", "lasting-refusals", [("error-handling", "DescribeKey in us-east-1 is throttled")]),
    ("grant", "lost-answers", [("lasting-damage", "its response is lost")]),
    ("alias", "operator-changes", [("operator-change", "the alias moves")]),
    ("primary", "operator-changes", [("operator-change", "the primary region moves")]),
    ("imports", "slow-regions", [("replication-lag", "is not replicated to eu-west-1")]),
    ("expiry", "deadlines", [("expiry", "first expiration date")]),
    ("token", "deadlines", [("expiry", "GetParametersForImport")]),
    ("session", "deadlines", [("expiry", "GetSessionToken")]),
    ("quota", "quotas", [("throttling", "request quota")]),
    ("new_key", "rare-staleness", [("stale-read", "not find"), ("stale-read", "after another")]),
    ("fallback", "regions-down", [("error-handling", "goes down")]),
    ("patient_fallback", "regions-down", [("error-handling", "goes down")]),
    ("older_material", "refused-calls", [("expiry", "no fault at all")]),
    ("old_ciphertext", "slow-regions", [("lasting-damage", "eu-west-1")]),
    ("mac", "operator-changes", [("operator-change", "the alias moves")]),
    ("own_primary", "operator-changes", [("operator-change", "the primary region moves")]),
]
# On a busy machine, the application stays below the quota.
MARKS = {"quota": pytest.mark.serial}


def hunt(directory, test, kind, **variables):
    project = Project.copy("accounts", directory, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", **variables)
    (project.directory / "seed.yaml").write_text(SEED)
    command = ("--", *PYTEST, f"test_app.py::test_{test}")
    result = project.hunt("--only", kind, "--seed-file=seed.yaml", *command, code=None)
    assert result.get("complete"), result["printed"]
    found = result["findings"] + result["warnings"]
    # The terminal only counts the paths that fail cleanly.
    return project, [it for it in found if it["id"] in result["printed"]]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "kind", "expected"),
    [pytest.param(*it, id=it[0], marks=MARKS.get(it[0], ())) for it in CASES],
)
def test_a_mistake_is_found_and_repeats(tmp_path, test, kind, expected):
    project, found = hunt(tmp_path, test, kind)
    assert len(found) == len(expected), found
    for rule, words in expected:
        [finding] = [it for it in found if it["id"].startswith(rule) and words in it["name"]]
        assert finding["path"][0]["function"] == f"test_{test}"
        breaks_limit = rule == "lasting-damage" or test in ("older_material", "patient_fallback")
        project.repeat(finding, code=4 if breaks_limit else 1)
    assert test != "grant" or "set Name in CreateGrant" in found[0]["advice"]
    assert found[0]["severity"] == ("warning" if kind == "rare-staleness" else "error")


@pytest.mark.slow
@pytest.mark.parametrize(("test", "kind"), [it[:2] for it in CASES])
def test_the_repaired_twin_has_no_finding(tmp_path, test, kind):
    assert hunt(tmp_path, test, kind, REPAIRED="1")[1] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "advice"),
    [
        # On a busy machine, the scheduler makes the pauses.
        pytest.param("pause", "wait longer before each one", marks=pytest.mark.serial),
        ("cause", "wrap the error of KMS"),
    ],
)
def test_a_bad_reaction_to_an_error_is_a_warning(tmp_path, test, advice):
    [found] = hunt(tmp_path / "broken", test, "persistent-errors")[1]
    assert found["severity"] == "warning" and advice in found["advice"]
    assert hunt(tmp_path / "repaired", test, "persistent-errors", REPAIRED="1")[1] == []


WITHOUT_OWN_RULE = {
    "they change nothing, and meet the faults of the writes that they read": """
        Decapsulate Decrypt DeriveSharedSecret DescribeKey Encapsulate Encrypt GenerateDataKey
        GenerateDataKeyPair GenerateDataKeyPairWithoutPlaintext GenerateDataKeyWithoutPlaintext
        GenerateMac GetKeyLastUsage GetKeyPolicy GetKeyRotationStatus GetParametersForImport
        GetPublicKey ReEncrypt Sign Verify VerifyMac""",
    "it depends on no state": "GenerateRandom",
    "they need a key store, and test_race_pairs.py has their races": """
        ConnectCustomKeyStore CreateCustomKeyStore DeleteCustomKeyStore DisconnectCustomKeyStore
        UpdateCustomKeyStore""",
}


def test_every_operation_has_a_rule_or_a_reason(tmp_path):
    project = Project.copy("accounts", tmp_path)
    (project.directory / "seed.yaml").write_text(SEED)
    options = ("--budget", "1ms", "--seed-file=seed.yaml")
    sites = project.hunt(*options, "--", sys.executable, "every_write.py", code=0)["sites"]
    lagging, paged = (
        {it["operation"] for it in sites if kind in it["kinds"]}
        for kind in ("late-reads", "short-pages")
    )
    model = botocore.session.get_session().get_service_model("kms")
    inputs = {it: model.operation_model(it).input_shape.members for it in model.operation_names}
    assert paged == {it for it, members in inputs.items() if "Marker" in members}
    assert set(inputs) - paged - lagging == set(" ".join(WITHOUT_OWN_RULE.values()).split())


CACHE = """
import os
from concurrent.futures import Future

import boto3

kms, cache = boto3.client("kms", "us-east-1"), {}

def salt():
    if not cache:
        cache["salt"] = Future()
        try:
            cache["salt"].set_result(kms.generate_random(NumberOfBytes=8)["Plaintext"])
        except Exception as error:
            cache["salt"].set_exception(error)
            if os.environ["REPAIRED"]:
                cache.clear()
            raise
    return cache["salt"].result()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("repaired", "rules"), [("", ["cached-error"]), ("1", [])])
def test_an_error_that_outlives_its_fault_is_found(tmp_path, repaired, rules):
    tests = "import app\ndef test_first(): app.salt()\ndef test_second(): app.salt()\n"
    project = Project.of_files(tmp_path, {"app.py": CACHE, "test_app.py": tests}, REPAIRED=repaired)
    findings = project.hunt("--only=lasting-refusals", "--", *PYTEST, code=len(rules))["findings"]
    assert [it["id"].rpartition("-")[0] for it in findings] == rules
    for finding in findings:
        assert "test_second fails" in finding["failure"]
        assert "2 failed" in project.repeat(finding).stdout


@pytest.mark.parametrize("name", ["stale-read", "late-reads"])
def test_a_kind_has_its_released_name_too_and_keeps_it_in_json(tmp_path, name):
    command = ("--", "meridian", "key", "create")
    result = Project(tmp_path, {}).hunt("--only", name, "--budget", "1ms", *command, code=0)
    skipped = {it["kind"]: it["skipped"] for it in result["kinds"]}
    assert skipped["late-reads"] != skipped["slow-regions"]
    assert "replication-lag" in result["printed"] and "slow-regions" not in result["printed"]
