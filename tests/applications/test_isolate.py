"""Each test of a suite can have a clean cluster, with the faults of the run."""

import json
import sys

import pytest

from harness import CLIENT, program, result_of

SUITE = """
import pytest

@pytest.mark.parametrize("number", range(3))
def test_orders(number):
    assert kms("ListKeys") == "ThrottlingException"
    key = kms("CreateKey")["KeyMetadata"]["KeyId"]
    assert kms("CreateAlias", AliasName="alias/orders", TargetKeyId=key) == {}
"""

FAULT = ("--fault", "refuse us-east-1 ThrottlingException --operation ListKeys")


@pytest.mark.parametrize(
    ("flags", "workers", "code"),
    [
        (("--isolate", "test"), "0", 0),
        pytest.param((), "0", 1, marks=pytest.mark.slow),
        pytest.param(("--isolate", "test"), "2", 0, marks=pytest.mark.slow),
    ],
)
def test_isolate_resets_the_cluster_between_tests(flags, workers, code, tmp_path):
    (tmp_path / "test_orders.py").write_text(CLIENT + SUITE)
    command = (sys.executable, "-m", "pytest", "-p", "xdist.plugin", "-n", workers)
    variables = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    run = result_of(*FAULT, *flags, "--", *command, code=code, cwd=tmp_path, variables=variables)
    assert (run["application"]["requests"], run["faults"][0]["affected_calls"]) == (9, 3)
    assert run["violation"] is None


def test_a_leased_cluster_has_the_keys_of_the_scenario_and_is_in_the_report(tmp_path):
    scenario = tmp_path / "scenario.yaml"
    key = "{name: orders, origin: generated, region: us-east-1, aliases: [alias/orders]}"
    scenario.write_text(f"{{version: 1, name: one-key, keys: [{key}], run: [unused]}}")
    source = """
def harness(method, path):
    request = urllib.request.Request(os.environ["MERIDIAN_HARNESS"] + path, b"", method=method)
    return json.load(urllib.request.urlopen(request))

blob = kms("Encrypt", KeyId="alias/orders", Plaintext="aGk=")["CiphertextBlob"]
for _ in range(2):
    lease = harness("POST", "/clusters")
    own = lease["endpoint"]
    assert own != os.environ["MERIDIAN_ENDPOINT"]
    assert kms("Decrypt", endpoint=own, CiphertextBlob=blob)["Plaintext"] == "aGk="
    assert kms("DisableKey", endpoint=own, KeyId=os.environ["MERIDIAN_KEY_ORDERS"]) == {}
    harness("DELETE", "/clusters/" + lease["id"])
assert kms("Decrypt", CiphertextBlob=blob)["Plaintext"] == "aGk="
"""
    run = result_of("--scenario", scenario, "--report", tmp_path, *program(source))
    assert (run["application"]["answered"], run["violation"]) == (6, None)
    report = json.loads((tmp_path / "one-key-instant/report.json").read_text())
    assert report["application"]["answered"] == 6
    # One cluster follows the other, and the leased one was reset twice.
    assert [it["type"] for it in report["events"]].count("gone") == 3
