"""A run that fails while its client waits names the key, its state and the cause."""

import json
import os
import re
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

import blocked_rotation
import programs
from cluster import binary
from harness import meridian_test, program, result_of
from toolchains import ROOT

slow = pytest.mark.slow
HELPERS = {"PYTHONPATH": os.pathsep.join(sys.path), "MERIDIAN_BIN": str(binary())}
PENDING = "the key material stayed in PENDING_MULTI_REGION_IMPORT_AND_ROTATION"
SLOW_REPLICAS = "--fault=slow-replicas eu-west-1 5m"

REPLICATE = """
import time
key = kms("CreateKey", MultiRegion=True)["KeyMetadata"]["KeyId"]
kms("ReplicateKey", KeyId=key, ReplicaRegion="eu-west-1")
"""
WATCH = """
from grpc_client import GrpcClient
client = GrpcClient(os.environ["MERIDIAN_GRPC_TARGET"])
"""
SAME_ACCOUNT = ("--default-account", "111122223333")


def first_lines(finished, code=1):
    """The first five lines of the result of a failed run."""
    assert finished.returncode == code, finished.stderr
    output = finished.stdout + finished.stderr
    return "\n".join(output[output.index("your application fails") :].splitlines()[:5])


def blocked(case, client, directory, *flags):
    command = (sys.executable, blocked_rotation.__file__, case, client)
    finished = meridian_test(
        "--report=out", *flags, "--", *command, variables=HELPERS, cwd=directory
    )
    [report] = directory.glob("out/*/report.json")
    return first_lines(finished), report


@pytest.mark.parametrize("client", ["poll", "stream"])
@pytest.mark.parametrize(
    "case",
    [pytest.param(it, marks=() if it == "IMPORTS" else slow) for it in blocked_rotation.CASES],
)
def test_the_first_lines_name_the_blocker(case, client, tmp_path):
    lines, report = blocked(case, client, tmp_path)
    assert blocked_rotation.CASES[case][1] in lines, lines
    [wait] = json.loads(report.read_text())["unresolved_waits"]
    # `key show` lists a crash as a fault, and the new replica is only waiting for the rotation.
    listed = {"UNREACHABLE": "FAULT", "ADDED_DURING_ROTATION": "CONFIRMATIONS"}.get(case, case)
    assert listed in wait["cause"]["blockers"], lines
    assert wait["end"] == {"poll": "gave_up", "stream": "deadline_exceeded"}[client]


def test_every_blocker_has_a_case():
    source = (ROOT / "crates/meridian-kms/src/key_set/rotation_blocker.rs").read_text()
    # Only `meridian node` can restore a single region, and `meridian test` runs no such node.
    after_restore = {"RESTORING", "POLICY_LOST"}
    assert set(re.findall(r'"([A-Z_]+)"', source)) - after_restore == set(blocked_rotation.CASES)


def test_every_output_has_the_missing_acknowledgement(tmp_path):
    lines, report = blocked("REPLICATION", "stream", tmp_path, "--summary=summary.md")
    failure = next(ElementTree.parse(report.with_name("junit.xml")).iter("failure"))
    summary = (tmp_path / "summary.md").read_text().replace("\\", "")
    for text in (lines, report.read_text(), failure.text, summary):
        assert f"for alias/orders in us-east-1: {PENDING}" in text
        assert re.search("eu-west-1.*acknowledgement.*cut", text), text


@pytest.mark.parametrize("read", ['"DescribeKey"', '"Encrypt", Plaintext="YQ=="'])
def test_a_client_that_polled_is_told_how_long_to_wait(read):
    source = f"for _ in range(20): kms({read}, region='eu-west-1', KeyId=key); time.sleep(0.05)"
    finished = meridian_test(SLOW_REPLICAS, *program(f"{REPLICATE}{source}\nexit(1)"))
    assert "20 times. On AWS this can take 10m: wait at least that long." in first_lines(finished)
    assert not re.search(r"(?<!SDK )retry", finished.stdout + finished.stderr, re.IGNORECASE)


def test_a_time_limit_names_the_open_stream():
    source = f"{REPLICATE}{WATCH}list(client.watch('eu-west-1', key, wait_for_key=True))"
    flags = (*SAME_ACCOUNT, SLOW_REPLICAS, "--time-limit=8s")
    lines = first_lines(meridian_test(*flags, *program(source), variables=HELPERS), code=124)
    assert "in eu-west-1: the key stayed in Creating" in lines


def test_reads_before_each_use_are_no_wait():
    source = """
import time
key = kms("CreateKey")["KeyMetadata"]["KeyId"]
for _ in range(6):
    kms("DescribeKey", KeyId=key), kms("Encrypt", KeyId=key, Plaintext="YQ=="), time.sleep(0.25)
exit(1)
"""
    assert result_of(*program(source), code=1)["application"]["waits"] == []


def test_the_run_ends_with_the_command():
    source = "states = client.watch('eu-west-1', key, timeout=900, wait_for_key=True)\n"
    source += "assert any(it.key_state == 'Enabled' for it in states)"
    flags = (*SAME_ACCOUNT, SLOW_REPLICAS, "--skip-waits")
    run = result_of(*flags, *program(REPLICATE + WATCH + source), variables=HELPERS)
    [wait] = run["application"]["waits"]
    assert wait["end"] == "answered"
    assert run["application"]["ended_ms"] >= wait["ended_ms"] >= 300_000


STREAM = "client.watch('eu-west-1', key, timeout={}, wait_for_key=True)".format
STREAM_ENDINGS = {
    "reads again after its deadline": (
        f"try: list({STREAM(60)})\nexcept Exception: next({STREAM(60)})",
        ["gave_up"],
    ),
    "polls with streams": (f"for _ in range(5): next({STREAM(60)}); time.sleep(1)", ["gave_up"]),
    "leaves its stream open": (
        f"states = {STREAM(900)}\nany(it.key_state == 'Enabled' for it in states); time.sleep(3)",
        [],
    ),
    "reads after its deadline": (
        f"states = {STREAM(3)}\ntime.sleep(5); next(states); exit(0)",
        ["deadline_exceeded"],
    ),
}


@pytest.mark.parametrize("case", STREAM_ENDINGS)
def test_only_a_wait_without_a_new_state_is_unresolved(case):
    source, ends = STREAM_ENDINGS[case]
    command = program(f"{REPLICATE}{WATCH}{source}\nexit(1)")
    flags = (*SAME_ACCOUNT, SLOW_REPLICAS, "--skip-waits")
    run = result_of(*flags, *command, variables=HELPERS, code=1)
    assert [it["end"] for it in run["unresolved_waits"]] == ends


def test_a_manual_skip_expires_no_deadline():
    source = """
import subprocess
states = client.watch('eu-west-1', key, timeout=60, wait_for_key=True)
assert next(states).key_state == "Creating"
subprocess.run([os.environ["MERIDIAN_BIN"], "clock", "skip", "6m"], check=True)
assert any(it.key_state == "Enabled" for it in states)
"""
    flags = (*SAME_ACCOUNT, SLOW_REPLICAS, "--skip-waits")
    run = result_of(*flags, *program(REPLICATE + WATCH + source), variables=HELPERS)
    assert [it["end"] for it in run["application"]["waits"]] == ["answered"]


@pytest.mark.parametrize(
    ("faults", "code", "ends"),
    [
        ([], 0, ["answered"]),
        (["--fault=break-stream us-east-1 --after 0 at WatchKeySet"], 1, ["failed"]),
    ],
)
def test_a_client_that_only_watches_is_tested(tmp_path, faults, code, ends):
    key = {"name": "a", "origin": "generated", "region": "us-east-1", "aliases": ["alias/a"]}
    seed = tmp_path / "keys.yaml"
    seed.write_text(json.dumps({"version": 4, "keys": [key]}))
    source = f"{WATCH}next(client.watch('us-east-1', 'alias/a'))"
    flags = (*SAME_ACCOUNT, "--seed-file", seed, *faults)
    run = result_of(*flags, *program(source), variables=HELPERS, code=code)
    assert [it["end"] for it in run["application"]["waits"]] == ends
    assert run["gaps"] == []


@slow
def test_the_aws_cli_needs_no_plugin():
    script = """
        unset PYTHONPATH
        key=$($0 kms create-key --multi-region --query KeyMetadata.KeyId --output text)
        $0 kms replicate-key --key-id $key --replica-region eu-west-1
        for _ in 1 2 3; do $0 kms describe-key --key-id $key --region eu-west-1; done
        exit 1
    """
    finished = meridian_test(SLOW_REPLICAS, "--", "sh", "-c", script, programs.program("aws"))
    assert "in eu-west-1: the key stayed in Creating" in first_lines(finished)


@slow
def test_terraform_times_out_on_a_replica(tmp_path):
    tofu = programs.program("tofu")
    plugins = Path(tofu).resolve().parents[1] / "plugins"
    [provider] = plugins.glob("*/hashicorp/aws")
    required = {"aws": {"source": str(provider.relative_to(plugins))}}
    versions = {"terraform": {"required_providers": required}}
    (tmp_path / "versions.tf.json").write_text(json.dumps(versions))
    (tmp_path / "main.tf").write_text("""
        resource "aws_kms_key" "orders" { multi_region = true }
        resource "aws_kms_replica_key" "orders" {
          region          = "eu-west-1"
          primary_key_arn = aws_kms_key.orders.arn
        }
    """)
    programs.output(["tofu", "init", f"-plugin-dir={plugins}"], cwd=tmp_path)
    flags = (SLOW_REPLICAS, "--time-limit=80s")
    finished = meridian_test(*flags, "--", tofu, "apply", "-auto-approve", cwd=tmp_path)
    assert "in eu-west-1: the key stayed in Creating" in first_lines(finished, code=124)
