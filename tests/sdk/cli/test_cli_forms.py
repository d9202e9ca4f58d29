"""Short forms of commands."""

import json

import pytest

from cluster import EU, US
from node_processes import meridian


def printed_fault(line):
    finished = meridian("chaos", *line.split(), "--print")
    assert finished.returncode == 0, finished.stderr
    return json.loads(finished.stdout)


@pytest.mark.parametrize(
    "fault", [f"crash {US}", f"lose {US}", f"cut {US} {EU} --one-way", f"delay {US} --key for 1s"]
)
def test_chaos_takes_a_duration_as_the_option_fault_does(fault):
    assert printed_fault(f"{fault} for 10s") == printed_fault(f"{fault} --for 10s")


def test_env_prints_the_export_lines_of_a_running_cluster(cluster, monkeypatch):
    monkeypatch.setenv("MERIDIAN_ENDPOINT", cluster.endpoint)
    monkeypatch.delenv("AWS_ACCESS_KEY_ID", raising=False)
    assert meridian("env").stdout.splitlines() == [
        *(f"export AWS_ENDPOINT_URL_{it}={cluster.endpoint}" for it in ("KMS", "STS", "IAM")),
        "export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test",
        f"export AWS_DEFAULT_REGION={US}",
        f"export MERIDIAN_ENDPOINT={cluster.endpoint}",
        f"export MERIDIAN_GRPC_TARGET={cluster.address}",
    ]
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "111122223333")
    lines = meridian("env", "--region", EU).stdout
    assert f"AWS_DEFAULT_REGION={EU}" in lines and "AWS_ACCESS_KEY_ID" not in lines


@pytest.mark.parametrize(
    ("topic", "text"),
    [
        ("failover", "save_keys()"),
        ("resilient-clients", "## gives-up"),
        ("stale-read", "stale-read\n\n"),
        ("flapping-reads", "meridian replay flapping-reads"),
        ("hunt", "Usage: meridian hunt"),
    ],
)
def test_help_prints_what_advice_refers_to(topic, text):
    finished = meridian("help", topic)
    assert finished.returncode == 0 and text in finished.stdout, finished
