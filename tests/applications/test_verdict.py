"""The verdict of `meridian test` says what was tested, and what was not."""

import json
import resource
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from calls import eventually
from cluster import binary
from harness import meridian_test, program, result_of

ONE_CALL = program('assert "Keys" in kms("ListKeys"); print("from the application")')

# Starts a command that does not ignore SIGHUP, even if these tests run under nohup.
RESTORE = """
import os, signal, sys
signal.signal(signal.SIGHUP, signal.SIG_DFL)
os.execv(sys.argv[1], sys.argv[1:])
"""
WITH_SIGHUP = (sys.executable, "-c", RESTORE)


def test_a_run_without_a_call_tests_nothing(tmp_path):
    outputs = ("--report", tmp_path, "--summary", tmp_path / "summary.md")
    finished = meridian_test(
        "--fault", "crash us-east-1 at Decrypt", *outputs, "--", "true", cwd=tmp_path
    )
    assert finished.returncode == 2, finished.stderr
    assert "survives" not in finished.stderr
    for text in (finished.stderr, (tmp_path / "summary.md").read_text()):
        assert "made no KMS call" in text
        assert "--as-aws" in text
        assert "`crash us-east-1 at Decrypt` never started" in text
    for name in ("junit.xml", "report.json"):
        text = (tmp_path / "instant" / name).read_text()
        assert "made no KMS call" in text
        assert "`crash us-east-1 at Decrypt` never started" in text
    assert result_of("--allow-no-calls", "--", "true")["status"] == "survived"


def test_a_limit_without_a_measured_call_is_not_met():
    run = result_of("--limit", "Decrypt answered 99.9%", *ONE_CALL, code=4)
    assert run["limits"][0]["failure"] == "not measured: the application made no Decrypt call"


def test_json_has_standard_output_to_itself():
    finished = meridian_test("--output", "json", *ONE_CALL)
    assert json.loads(finished.stdout)["runs"][0]["application"]["requests"] == 1
    assert "from the application" in finished.stderr


def test_each_fault_is_listed_with_the_calls_that_it_affected():
    faults = {
        "refuse us-east-1 ThrottlingException --operation ListKeys --first 2": (2, None),
        "refuse eu-west-1 ThrottlingException": (0, "affected no call"),
        "lose us-east-1 --key alias/typo": (0, "the key alias/typo never appeared"),
        "cut us-east-1 eu-west-1 at 5m": (0, "never started: the run ended first"),
        "DisableKey us-east-1 at Encrypt#2": (2, None),
    }
    source = """
assert [kms("ListKeys") for _ in range(3)].count("ThrottlingException") == 2
key = kms("CreateKey")["KeyMetadata"]["KeyId"]
answers = [kms("Encrypt", KeyId=key, Plaintext="aGk=") for _ in range(3)]
assert answers[1:] == ["DisabledException"] * 2, answers
"""
    run = result_of(*(f"--fault={it}" for it in faults), *program(source))
    assert [it["fault"] for it in run["faults"]] == list(faults)
    for found, (calls, warning) in zip(run["faults"], faults.values(), strict=True):
        assert found["affected_calls"] == calls, found
        assert found["warning"].endswith(warning) if warning else not found["warning"], found
    assert len(run["warnings"]) == 3


@pytest.mark.parametrize(
    "fault",
    ["cut us-east-1 mars-1 at 1m", "crash us-east-1 at mars-north-1:Decrypt", "crash us-east-1/7"],
)
def test_an_impossible_fault_is_refused_before_the_command_starts(fault, tmp_path):
    finished = meridian_test("--fault", fault, "--", "touch", tmp_path / "started")
    assert finished.returncode == 2, finished.stderr
    assert f"invalid fault `{fault}`" in finished.stderr
    assert not (tmp_path / "started").exists()


def test_a_fault_on_a_key_matches_every_name_of_the_key():
    source = """
key, other = (kms("CreateKey")["KeyMetadata"] for _ in range(2))
kms("CreateAlias", AliasName="alias/orders", TargetKeyId=key["KeyId"])
alias_arn = key["Arn"].split("key/")[0] + "alias/orders"
names = [key["KeyId"], key["Arn"], "alias/orders", alias_arn]
blob = kms("Encrypt", KeyId=key["KeyId"], Plaintext="aGk=")["CiphertextBlob"]
for in_fault in names:
    calls = {"region": "us-east-1", "key_id": in_fault}
    fault = {"id": "a", "calls": calls, "refuse": {"code": "ThrottlingException"}}
    url = os.environ["MERIDIAN_ENDPOINT"] + "/chaos/faults"
    urllib.request.urlopen(url, json.dumps(fault).encode())
    for in_call in names:
        assert kms("DescribeKey", KeyId=in_call) == "ThrottlingException", (in_fault, in_call)
    assert kms("Decrypt", CiphertextBlob=blob) == "ThrottlingException", in_fault
    assert "KeyMetadata" in kms("DescribeKey", KeyId=other["KeyId"])
"""
    [fault] = result_of(*program(source))["faults"]
    assert fault["affected_calls"] == 20


def test_any_aws_region_works_and_the_default_region_is_kept():
    source = """
assert os.environ["AWS_REGION"] == os.environ["AWS_DEFAULT_REGION"] == "eu-central-1"
key = kms("CreateKey", "eu-central-1", MultiRegion=True)["KeyMetadata"]["KeyId"]
replicated = kms("ReplicateKey", "eu-central-1", KeyId=key, ReplicaRegion="us-west-2")
assert "ReplicaKeyMetadata" in replicated
assert kms("ListKeys", "sa-east-1") == "ThrottlingException"
"""
    fault = ("--fault", "refuse sa-east-1 ThrottlingException")
    variables = {"AWS_DEFAULT_REGION": "eu-central-1", "AWS_REGION": ""}
    assert result_of(*fault, *program(source), variables=variables)["violation"] is None


def test_the_line_that_repeats_a_run_is_complete_and_every_flag_goes_with_a_scenario(tmp_path):
    scenario = tmp_path / "it's a scenario.yaml"
    scenario.write_text("{version: 1, name: calm, run: [unused]}")
    flags = [
        *("--scenario", str(scenario), "--profile", "instant", "--regions", "us-west-2"),
        *("--listen", "127.0.0.1:0", "--others", "http://127.0.0.1:1/", "--as-aws"),
        *("--isolate", "test", "--random-seed", "7", "--time-limit", "1m 30s", "--allow-no-calls"),
        *("--limit", "answered 100%", "--fault", "delay us-west-2 1ms"),
    ]
    command = [*program('kms("ListKeys", "us-west-2")'), "", "~", "#", "a\\b", "[x]", "`x`"]
    arguments = [binary(), "test", "--output", "json", *flags, *command]
    finished = subprocess.run(arguments, capture_output=True, text=True, timeout=120)
    assert finished.returncode == 0, finished.stderr
    [run] = json.loads(finished.stdout)["runs"]
    assert (run["name"], run["faults"][0]["affected_calls"]) == ("calm-instant", 1)
    script = f"printf '%s\\0' {run['again']}"
    words = subprocess.check_output(["sh", "-c", script], text=True).split("\0")[:-1]
    assert words == ["meridian", "test", *flags, *command]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_every_process(number, tmp_path):
    pids = tmp_path / "pids"
    detach = "import subprocess as s; print(s.Popen(['sleep', '600'], start_new_session=True).pid)"
    script = f"echo $$ > {pids}; {shlex.join([sys.executable, '-c', detach])} >> {pids}; sleep 600"
    command = [binary(), "test", "--profile", "instant,aws-typical", "--", "sh", "-c", script]
    with subprocess.Popen([*WITH_SIGHUP, *command], stderr=subprocess.DEVNULL) as running:
        eventually(lambda: pids.exists() and len(pids.read_text().split()), 2)
        running.send_signal(number)
        assert running.wait(30) == 130
    eventually(lambda: [pid for pid in pids.read_text().split() if is_running(pid)], [])


def is_running(pid):
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


def test_the_command_keeps_the_resource_limits_of_its_user():
    files, core = (
        resource.getrlimit(resource.RLIMIT_NOFILE),
        resource.getrlimit(resource.RLIMIT_CORE),
    )

    def set_limits():
        resource.setrlimit(resource.RLIMIT_NOFILE, (512, files[1]))
        resource.setrlimit(resource.RLIMIT_CORE, (core[1], core[1]))

    show = ("sh", "-c", "ulimit -n; ulimit -c")
    expected = subprocess.check_output(show, text=True, preexec_fn=set_limits)
    finished = meridian_test("--allow-no-calls", "--", *show, preexec_fn=set_limits)
    assert finished.stdout == expected
