"""`meridian hunt` finds the mistake of every sample application, and none in its repaired twin."""

import os
import re
import signal
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest

from calls import eventually
from cluster import binary
from programs import node_modules
from test_replays import keys_of

SAMPLES = Path(__file__).with_name("samples")

# The sentence that tells of the mistake.
MISTAKES = {
    "waits_too_briefly": "fails if the new replica in eu-west-1 is Creating for 5s",
    "reverts_an_alias": "fails if the effect of the first UpdateAlias in us-east-1 is seen",
    "caches_a_data_key": "fails if the key rotates just before",
    "creates_a_key_twice": "fails if the first CreateKey in us-east-1 succeeds, and its answer is lost",
    "reads_what_it_wrote": "fails if the effect of the first CreateAlias in us-east-1 is seen",
    "names_a_key_by_alias": "fails if us-east-1 is down from",
    "asks_one_region": "fails if us-east-1 is down from",
    "deletes_old_material": "without any trouble, ciphertexts open only in us-east-1",
}

# The kind of trouble that shows the mistake. The quick run tries only that one. The examples in
# the documentation hunt with slow-regions and late-reads.
TROUBLES = {
    "creates_a_key_twice": "lost-answers",
    "asks_one_region": "regions-down",
}

# This sample must survive a delay of 1 s with its timeout of 2 s.
FULL_HUNTS = [
    pytest.param(it, marks=pytest.mark.serial) if it == "waits_too_briefly" else it
    for it in MISTAKES
]


def hunt(*arguments):
    return subprocess.run(
        [binary(), "hunt", *arguments], capture_output=True, text=True, timeout=800
    )


def application(name, *arguments):
    # The test's timeout ends first, so what is tried does not depend on the machine's speed.
    options = ("--keys", keys_of(name), "--jobs", "2", "--budget", "1h")
    return (*options, "--", sys.executable, SAMPLES / f"{name}.py", *arguments)


def test_every_sample_application_has_its_sentence():
    samples = {path.stem for path in SAMPLES.glob("*.py")} - {"common"}
    assert samples == set(MISTAKES)


@pytest.mark.slow
@pytest.mark.parametrize("name", FULL_HUNTS)
def test_a_mistake_is_found_and_its_line_repeats_it(name, tmp_path):
    check_mistake(name, tmp_path)


@pytest.mark.parametrize(
    "name", ["asks_one_region", pytest.param("creates_a_key_twice", marks=pytest.mark.slow)]
)
def test_a_mistake_is_found_with_only_its_trouble(name, tmp_path):
    check_mistake(name, tmp_path, "--only", TROUBLES[name])


def check_mistake(name, tmp_path, *options):
    hunted = hunt(*options, "--junit", tmp_path / "junit.xml", *application(name))
    assert hunted.returncode == 1, hunted.stderr
    assert MISTAKES[name] in hunted.stderr
    suite = ElementTree.parse(tmp_path / "junit.xml").getroot()
    failed = suite.findall("testcase/failure")
    assert len(failed) == int(suite.get("failures")) >= 1
    _, _, after = hunted.stderr.partition(MISTAKES[name])
    if "\n    the command ended with exit code 1\n" in after:
        again = re.search(r"^ *meridian (test .*)$", after, re.M)[1]
        repeated = subprocess.run(f"{binary()} {again}", shell=True, capture_output=True, text=True)
        assert repeated.returncode == 1, repeated.stderr


@pytest.mark.parametrize(
    "name",
    # One sample keeps its full hunt in the quick run.
    [it if it == "asks_one_region" else pytest.param(it, marks=pytest.mark.slow) for it in MISTAKES],
)
def test_nothing_is_found_in_a_repaired_application(name):
    hunted = hunt(*application(name, "repaired"))
    assert hunted.returncode == 0, hunted.stderr
    assert "not tried" not in hunted.stderr


IN_JAVASCRIPT = """
const { test } = require('node:test')
const { KMSClient, CreateAliasCommand, CreateKeyCommand, EncryptCommand } = require('@aws-sdk/client-kms')
test('an order is encrypted', async () => {
  const kms = new KMSClient({})
  const { KeyMetadata } = await kms.send(new CreateKeyCommand({}))
  await kms.send(new CreateAliasCommand({ AliasName: 'alias/orders', TargetKeyId: KeyMetadata.KeyId }))
  await kms.send(new EncryptCommand({ KeyId: 'alias/orders', Plaintext: Buffer.from('1') }))
})
"""


def test_the_tests_that_fail_are_named(tmp_path, monkeypatch):
    (tmp_path / "orders.test.js").write_text(IN_JAVASCRIPT)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("NODE_PATH", str(node_modules()))
    hunted = hunt("--only", "late-reads", "--", "node", "--test")
    assert hunted.returncode == 1, hunted.stderr
    assert "orders.test.js::an order is encrypted" in hunted.stderr


def test_a_command_that_fails_by_itself_is_no_finding():
    hunted = hunt("--", "sh", "-c", "echo what it says; exit 3")
    assert hunted.returncode == 2, hunted.stderr
    assert "exit code 3 without any trouble" in hunted.stderr
    assert "what it says" in hunted.stderr


def test_a_command_that_never_calls_is_told_how_to():
    hunted = hunt("--", "true")
    assert hunted.returncode == 2, hunted.stderr
    assert "AWS_ENDPOINT_URL_KMS" in hunted.stderr


def test_an_interrupted_hunt_leaves_nobody_behind(tmp_path):
    started, calm = tmp_path / "started", tmp_path / "calm"
    calls = f"{sys.executable} -c 'import boto3; boto3.client(\"kms\").list_keys()'"
    script = f"{calls}; echo $$ >> {started}; test ! -e {calm} || sleep 600; touch {calm}"
    command = [binary(), "hunt", "--jobs", "2", "--", "sh", "-c", script]
    hunting = subprocess.Popen(command, stderr=subprocess.DEVNULL)

    def pids():
        return started.read_text().split() if started.exists() else []

    eventually(lambda: len(pids()) > 1, True)
    hunting.send_signal(signal.SIGINT)
    assert hunting.wait(30) == 130
    eventually(lambda: [pid for pid in pids() if os.path.exists(f"/proc/{pid}")], [])
