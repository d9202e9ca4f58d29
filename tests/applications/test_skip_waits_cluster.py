"""--skip-waits for programs without a plugin, for a scenario's timeline, and in a hunt."""

import shlex
import sys

import pytest

from harness import CLIENT, meridian_test, program, result_of
from hunting import Project

NOT_TESTED = "the program's own timeouts were not tested"
SLOW_ROTATIONS = ("--fault", "slow-rotations us-east-1 5m")
CREATE = """
key = kms("CreateKey", MultiRegion=True)["KeyMetadata"]["KeyId"]

def poll(is_done):
    assert any(is_done() for _ in range(10))
"""
ROTATE = """
kms("RotateKeyOnDemand", KeyId=key)
poll(lambda: kms("ListKeyRotations", KeyId=key)["Rotations"])
"""
REPLICATE = """
kms("ReplicateKey", KeyId=key, ReplicaRegion="eu-west-1")
poll(lambda: "'KeyState': 'Enabled'" in str(kms("DescribeKey", "eu-west-1", KeyId=key)))
"""
ENCRYPT = """
poll(lambda: "KeyId" in kms("Encrypt", KeyId=key, Plaintext="aGk="))
"""


def without_plugin(source):
    """In isolated mode, Python ignores PYTHONPATH."""
    return ("--", sys.executable, "-I", "-c", CLIENT + CREATE + source)


@pytest.mark.parametrize(
    ("fault", "source"),
    [
        pytest.param("slow-rotations us-east-1 5m", ROTATE, id="rotation"),
        pytest.param("slow-replicas eu-west-1 5m", REPLICATE, id="replica"),
        pytest.param("cut us-east-1 eu-west-1 for 5m", REPLICATE, id="cut"),
        pytest.param("stale us-east-1 5m", ENCRYPT, id="stale"),
        pytest.param("crash us-east-1 at Encrypt for 5m", ENCRYPT, id="crash"),
    ],
)
def test_a_repeated_read_skips_until_its_result_changes(fault, source):
    run = result_of("--skip-waits", "--fault", fault, *without_plugin(source))
    assert run["time"]["emulated_ms"] >= 300_000
    assert 0 < run["time"]["skipped_for_reads_ms"] < 305_000
    assert any(NOT_TESTED in it for it in run["warnings"])


def test_it_is_off_by_default():
    run = result_of(*SLOW_ROTATIONS, *without_plugin(ROTATE), code=1)
    assert run["time"]["skipped_ms"] == 0


def test_reads_that_wait_for_nothing_skip_nothing():
    source = """
kms("ScheduleKeyDeletion", KeyId=key, PendingWindowInDays=7)
other = kms("CreateKey")["KeyMetadata"]["KeyId"]
kms("RotateKeyOnDemand", KeyId=other)
for _ in range(10):
    kms("DescribeKey", KeyId=key)
for _ in range(10):
    kms("Encrypt", KeyId=other, Plaintext="aGk=")
    kms("DescribeKey", KeyId=other)
"""
    run = result_of("--skip-waits", *SLOW_ROTATIONS, *without_plugin(source))
    assert run["time"]["skipped_ms"] == 0
    assert not any(NOT_TESTED in it for it in run["warnings"])


def test_different_requests_that_fail_are_no_poll():
    source = """
for text in ("YQ==", "Yg==", "Yw==", "ZA=="):
    assert kms("Encrypt", KeyId=key, Plaintext=text) == "KMSInternalException"
"""
    fault = "refuse us-east-1 KMSInternalException --operation Encrypt for 5m"
    run = result_of("--skip-waits", "--fault", fault, *without_plugin(source))
    assert run["time"]["skipped_ms"] == 0


def test_an_error_without_a_fault_does_not_skip_to_a_later_one():
    source = 'for _ in range(5): kms("DescribeKey", KeyId="alias/none")'
    run = result_of("--skip-waits", "--fault", "crash us-east-1 at 5m", *without_plugin(source))
    assert run["time"]["skipped_ms"] == 0


def test_a_key_command_moves_the_clock_of_its_parent():
    source = """
import subprocess, time
began = time.monotonic()
subprocess.run([os.environ["MERIDIAN_BIN"], "key", "rotate", key], check=True)
assert time.monotonic() - began > 300
"""
    run = result_of("--skip-waits", *SLOW_ROTATIONS, *program(CREATE + source))
    assert run["time"]["skipped_for_reads_ms"] == 0


def test_a_session_expires_by_the_clock_of_the_application():
    source = """
import boto3, time
issued = boto3.client("sts", "us-east-1").get_session_token(DurationSeconds=900)["Credentials"]
session = boto3.Session(*(issued[it] for it in ("AccessKeyId", "SecretAccessKey", "SessionToken")))
client, results = session.client("kms", "us-east-1"), []
for _ in range(4):
    try:
        results.append(client.list_keys()["Keys"])
    except client.exceptions.ClientError as error:
        results.append(error.response["Error"]["Code"])
    time.sleep(600)
assert results == [[], [], "ExpiredTokenException", "ExpiredTokenException"], results
"""
    assert result_of("--skip-waits", *program(source))["time"]["emulated_ms"] >= 2_400_000


def test_a_shell_loop_polls_although_each_request_comes_from_python():
    def python(source):
        return shlex.join(program(source)[1:])

    start = python(CREATE + 'kms("RotateKeyOnDemand", KeyId=key); print(key)')
    check = python('exit(not kms("ListKeyRotations", KeyId=os.environ["KEY"])["Rotations"])')
    script = f"export KEY=$({start}); for _ in 1 2 3 4 5; do {check} && exit; done"
    run = result_of("--skip-waits", *SLOW_ROTATIONS, "--", "sh", "-c", script)
    assert any(NOT_TESTED in it for it in run["warnings"])


def test_the_timeline_follows_a_skip_and_the_time_limit_does_not():
    source = """
def skip(minutes):
    body = json.dumps({"milliseconds": minutes * 60_000}).encode()
    urllib.request.urlopen(os.environ["AWS_ENDPOINT_URL_KMS"] + "/clock/skip", body).read()

for expected in (True, False, True):
    skip(60)
    assert ("Keys" in kms("ListKeys")) == expected
"""
    run = result_of("--fault", "crash us-east-1 at 90m for 1h", *program(source))
    assert run["time"]["skipped_ms"] == 3 * 3_600_000
    [fault] = run["application"]["faults"]
    assert (fault["began_ms"] // 60_000, fault["ended_ms"] // 60_000) == (90, 150)


@pytest.mark.slow
def test_a_run_that_mostly_waited_suggests_the_flag():
    source = """
import time
kms("RotateKeyOnDemand", KeyId=key)
while not kms("ListKeyRotations", KeyId=key)["Rotations"]:
    time.sleep(0.2)
"""
    fault = ("--fault", "slow-rotations us-east-1 10s")
    assert "--skip-waits skips that" in meridian_test(*fault, *without_plugin(source)).stderr
    assert "--skip-waits" not in meridian_test(*fault, *without_plugin(ENCRYPT)).stderr


# It logs whether its sleep was skipped, by the time of a file, which no plugin changes.
SLEEPER = """
import os, pathlib, time, boto3
boto3.client("kms", "us-east-1").create_key()
time.sleep(2)
log = pathlib.Path("log")
log.touch()
is_skipped = time.time() - log.stat().st_mtime > 1
log.write_text(log.read_text() + "rs"[is_skipped])
assert not (is_skipped and os.environ["NEEDS_REAL_TIME"])
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "needs_real_time", "runs"),
    [((), "", "srs"), ((), "1", "srr"), (("--no-skip-waits",), "", "rr")],
)
def test_a_hunt_skips_waits_unless_that_changes_a_result(tmp_path, flags, needs_real_time, runs):
    project = Project.of_files(tmp_path, {"app.py": SLEEPER}, NEEDS_REAL_TIME=needs_real_time)
    hunt = project.hunt(
        *flags, "--only", "lost-response", "--", sys.executable, "app.py", code=None
    )
    assert (tmp_path / "log").read_text().startswith(runs)
    assert ("the hunt runs in real time" in hunt["printed"]) == bool(needs_real_time)
