"""`meridian test` runs the tests of an application in a cluster of their own."""

import json
import os
import re
import subprocess
import sys

import pytest

from calls import eventually
from cluster import binary

FIRST_CALLS = """
import boto3
us, eu = (boto3.client("kms", region_name=it) for it in ("us-east-1", "eu-west-1"))
key = us.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
us.replicate_key(KeyId=key, ReplicaRegion="eu-west-1")
ciphertext = us.encrypt(KeyId=key, Plaintext=b"hi")["CiphertextBlob"]
print(eu.decrypt(CiphertextBlob=ciphertext)["Plaintext"].decode())
"""


@pytest.fixture
def run(tmp_path):
    def run(*arguments):
        return subprocess.run(
            [binary(), "test", "--report", tmp_path, *arguments],
            capture_output=True,
            text=True,
            timeout=60,
        )

    return run


def report(directory, profile):
    return json.loads((directory / profile / "report.json").read_text())


def test_an_application_that_reads_too_early_survives_only_regions_without_a_lag(run, tmp_path):
    program = ("--", sys.executable, "-c", FIRST_CALLS)
    finished = run("--profile", "instant,aws-typical", *program)
    assert (finished.returncode, finished.stdout) == (1, "hi\n"), finished.stderr
    calm, typical = report(tmp_path, "instant"), report(tmp_path, "aws-typical")
    assert (calm["good"], typical["good"]) == (True, False)
    assert calm["application"]["answered"] == calm["application"]["requests"] == 4
    [refusal] = typical["application"]["refusals"]
    assert (refusal["operation"], refusal["region"]) == ("Decrypt", "eu-west-1")
    assert refusal["answered_after_ms"] is None
    assert refusal["cause"] in finished.stderr
    assert "eu-west-1" in refusal["cause"]
    assert 'failures="1"' in (tmp_path / "aws-typical" / "junit.xml").read_text()
    assert "exited with code 1" in (tmp_path / "aws-typical" / "report.html").read_text()
    assert "Traceback" in typical["output"]
    assert typical["output"] in finished.stderr


def test_retries_belong_to_the_request_that_they_repeat(run, tmp_path):
    trouble = "refuse us-east-1 ThrottlingException --operation Encrypt --first 2"
    program = ("--", sys.executable, "-c", FIRST_CALLS)
    finished = run("--profile", "instant", "--trouble", trouble, *program)
    assert finished.returncode == 0, finished.stderr
    application = report(tmp_path, "instant")["application"]
    assert application["answered"] == application["requests"] == 4
    [refusal] = application["refusals"]
    assert (refusal["code"], refusal["attempts"]) == ("ThrottlingException", 3)
    assert refusal["answered_after_ms"] > 0


def test_a_program_that_hangs_is_ended_with_all_that_it_started(run, tmp_path):
    script = f"sleep 600 & echo $! > {tmp_path}/pid; wait"
    finished = run("--profile", "instant", "--time-limit", "1s", "--", "sh", "-c", script)
    assert finished.returncode == 124, finished.stderr
    assert "time limit" in finished.stderr
    pid = (tmp_path / "pid").read_text().strip()
    eventually(lambda: os.path.exists(f"/proc/{pid}"), False)


def test_a_trouble_that_the_cluster_refuses_ends_the_program(run, tmp_path):
    script = f"echo $$ > {tmp_path}/pid; exec sleep 600"
    trouble = "expire-material us-east-1 --key alias/none at 1s"
    finished = run("--trouble", trouble, "--", "sh", "-c", script)
    assert finished.returncode == 2, finished.stderr
    assert "has no such imported material" in finished.stderr
    pid = (tmp_path / "pid").read_text().strip()
    eventually(lambda: os.path.exists(f"/proc/{pid}"), False)


@pytest.mark.parametrize(
    ("arguments", "named"),
    [
        (("--", "no-such-program-here"), "no-such-program-here"),
        (("--trouble", "dance us-east-1", "--", "true"), "dance"),
        (("--profile", "fast", "--", "true"), "fast"),
        (("--scenario", "no-such-file.yaml"), "no-such-file.yaml"),
    ],
)
def test_what_cannot_run_is_named(run, arguments, named):
    finished = run(*arguments)
    assert finished.returncode == 2, finished.stderr
    assert named in finished.stderr


def test_a_limit_that_is_broken_is_told_everywhere(run, tmp_path):
    trouble = "refuse eu-west-1 ThrottlingException --operation Decrypt"
    script = FIRST_CALLS.replace("print(eu", "try: print(eu") + "except Exception: pass\n"
    arguments = ("--limit", "Decrypt succeeded 99.9%", "--summary", tmp_path / "summary.md")
    program = ("--", sys.executable, "-c", script)
    finished = run("--profile", "instant", "--trouble", trouble, *arguments, *program)
    assert finished.returncode == 4, finished.stderr
    why = "0 of 1 Decrypt requests in eu-west-1 succeeded"
    assert why in finished.stderr
    assert report(tmp_path, "instant")["cases"][-1] == {"name": "Decrypt succeeded 99.9%", "failure": why}
    assert why in (tmp_path / "instant" / "junit.xml").read_text()
    assert why in (tmp_path / "instant" / "report.html").read_text()
    assert "missed the limit" in (tmp_path / "summary.md").read_text()


SCENARIO = """
version: 1
name: an-outage
topology: {{regions: [us-east-1, eu-west-1]}}
keys:
  - {{name: orders, origin: generated, region: us-east-1, replicas: [eu-west-1], aliases: [alias/orders]}}
run: {run}
limits: {limits}
timeline:
  - {{step: throttled, before: Encrypt, fault: {{calls: {{region: eu-west-1}}, refuse: {{code: ThrottlingException}}}}, for: 2s}}
  - {{step: up, after: throttled, probe: {{command: {probe}}}, within: 20s}}
"""

USES_ITS_KEY = """
import boto3, os, time
from botocore.config import Config
patient = Config(retries={"mode": "standard", "max_attempts": 12})
kms = boto3.client("kms", region_name="eu-west-1", config=patient)
# A random backoff can end just as the fault does, which leaves no time to recover.
kms.meta.events.register("needs-retry", lambda response, **_: time.sleep(3 * ("Error" in response[1])))
made = kms.encrypt(KeyId="alias/orders", Plaintext=b"hi")
assert os.environ["MERIDIAN_KEY_ORDERS"] in made["KeyId"]
"""


@pytest.mark.parametrize(("limit", "is_met"), [("answered 100%", True), ("recovers within 0s", False)])
def test_a_scenario_runs_an_application(tmp_path, limit, is_met):
    program = json.dumps([sys.executable, "-c", USES_ITS_KEY])
    scenario = SCENARIO.format(run=program, limits=json.dumps([limit]), probe=program)
    file = tmp_path / "scenario.yaml"
    file.write_text(scenario)
    command = [binary(), "scenario", "run", file, "--report", tmp_path]
    finished = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert (finished.returncode == 0) == is_met, finished.stdout + finished.stderr
    document = json.loads((tmp_path / "report.json").read_text())
    assert document["good"] == is_met
    # The scenario's own calls are not the application's.
    assert {it["operation"] for it in document["application"]["operations"]} == {"Encrypt"}
    assert ("<failure" in (tmp_path / "junit.xml").read_text()) != is_met
    simulated = subprocess.run([*command, "--simulate"], capture_output=True, text=True)
    assert simulated.returncode != 0
    assert "--simulate" in simulated.stderr


PLAYED = """
version: 1
name: played
keys: [{{name: orders, origin: generated, region: us-east-1}}]
timeline:
  - step: throttled
    before: "us-east-1:Encrypt#2"
    fault: {{calls: {{region: us-east-1}}, refuse: {{code: ThrottlingException}}, first: 1}}
    for: 1m
  - {{step: rotated, before: "Encrypt#3", region: us-east-1, call: {{rotate: {{key: orders}}}}, expect: {expect}}}
  - {{step: never, before: Decrypt, fault: {{region: us-east-1, crash: {{}}}}, for: 1m}}
"""

ENCRYPTS = """
import boto3, os
kms = boto3.client("kms", region_name="us-east-1")
for _ in range(3):
    kms.encrypt(KeyId=os.environ["MERIDIAN_KEY_ORDERS"], Plaintext=b"hi")
print("done")
"""


@pytest.mark.parametrize(("expect", "code"), [("ok", 0), ("fails", 4)])
def test_a_scenario_goes_on_while_a_program_runs(run, tmp_path, expect, code):
    file = tmp_path / "scenario.yaml"
    file.write_text(PLAYED.format(expect=expect))
    finished = run("--scenario", file, "--", sys.executable, "-c", ENCRYPTS)
    assert (finished.returncode, finished.stdout) == (code, "done\n"), finished.stderr
    document = report(tmp_path, "played")
    assert document["good"] == (code == 0)
    application = document["application"]
    assert (application["requests"], application["answered"]) == (3, 3)
    [refusal] = application["refusals"]
    assert (refusal["operation"], refusal["attempts"]) == ("Encrypt", 2)
    steps = {it["name"]: it["failure"] is None for it in document["cases"][1:]}
    assert steps == {"step throttled": True, "step rotated": code == 0}


def test_calls_to_a_region_that_is_down_are_counted(run, tmp_path):
    script = FIRST_CALLS.replace("print(eu", "try: print(eu") + "except Exception: pass\n"
    trouble = ("--trouble", "crash eu-west-1 at Decrypt")
    finished = run("--profile", "instant", *trouble, "--", sys.executable, "-c", script)
    assert finished.returncode == 0, finished.stderr
    [refusal] = report(tmp_path, "instant")["application"]["refusals"]
    assert (refusal["operation"], refusal["region"]) == ("Decrypt", "eu-west-1")
    assert refusal["attempts"] > 1
    assert "crash" in refusal["cause"]


HABITS = """
import boto3
kms = boto3.client("kms", region_name="us-east-1")
key = kms.create_key()["KeyMetadata"]["KeyId"]
kms.encrypt(KeyId=key, Plaintext=b"hi", EncryptionContext={"record": "1"})
for _ in range(3):
    kms.encrypt(KeyId=key, Plaintext=b"x" * 4096)
for _ in range(3):
    try:
        kms.decrypt(CiphertextBlob=b"no ciphertext")
    except kms.exceptions.InvalidCiphertextException:
        pass
"""


def test_what_aws_advises_against_is_told(run, tmp_path):
    summary = tmp_path / "summary.md"
    program = ("--", sys.executable, "-c", HABITS)
    finished = run("--profile", "instant", "--summary", summary, *program)
    assert finished.returncode == 0, finished.stderr
    habits = [it["seen"] for it in report(tmp_path, "instant")["application"]["habits"]]
    assert [re.split(" under | for ", it)[0] for it in habits] == [
        "3 of 4 ciphertexts",
        "3 Encrypt requests",
        "the same Decrypt was sent 3 times to us-east-1, and failed each time with InvalidCiphertextException",
    ]
    assert all(it in finished.stderr and it in summary.read_text() for it in habits)
