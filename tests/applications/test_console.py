"""The console, in a real browser."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import ACCOUNT, AP, EU, US, Cluster, binary, started
from programs import node_modules
from seed_files import allowing, write
from console_browser import look, nodes

# The tests of cluster.test.mjs in the quick run, by the start of their names.
QUICK = (
    "a change of an application is seen at once",
    "a refused call leads to the change",
    "a link is pulled apart",
    "a region has imported what it was missing",
    "the timeline compares two moments",
    "the arrow keys go through what happened",
    "the page runs no script but its own",
    "a key is found by the keyboard alone",
)
QUICK_VIEWS = ("a failed request is listed", "an alias that arrives", "a key shows its ARNs")


# The browser needs most of a minute of CPU, and gets a fraction of a core beside other tests.
@pytest.mark.serial
@pytest.mark.parametrize(
    "only", [pytest.param(QUICK, id="quick"), pytest.param((), id="all", marks=pytest.mark.slow)]
)
def test_the_console_of_a_cluster(tmp_path: Path, only: tuple[str, ...]):
    with started(Cluster(tmp_path, (US, EU, AP), nodes_per_region=3)) as cluster:
        look("cluster", only, MERIDIAN_ENDPOINT=cluster.endpoint)


@pytest.mark.parametrize(
    "only",
    [pytest.param(QUICK_VIEWS, id="quick"), pytest.param((), id="all", marks=pytest.mark.slow)],
)
def test_the_views_of_requests_and_keys(tmp_path: Path, only: tuple[str, ...]):
    with started(Cluster(tmp_path, (US, EU), nodes_per_region=1)) as cluster:
        look("views", only, MERIDIAN_ENDPOINT=cluster.endpoint)


def test_the_console_skips_time(tmp_path: Path):
    with started(Cluster(tmp_path, (US, EU), nodes_per_region=1)) as cluster:
        look("skip_time", MERIDIAN_ENDPOINT=cluster.endpoint)


@pytest.mark.slow
def test_a_page_that_stays_open_has_bounded_memory(tmp_path: Path):
    with started(Cluster(tmp_path, (US, EU, AP), nodes_per_region=1)) as cluster:
        look("memory", MERIDIAN_ENDPOINT=cluster.endpoint)


@pytest.mark.slow
def test_a_first_visit(tmp_path: Path):
    with started(Cluster(tmp_path, (US, EU, AP), nodes_per_region=3)) as cluster:
        look("first_visit", MERIDIAN_ENDPOINT=cluster.endpoint)


def test_the_console_where_callers_have_to_prove_who_they_are(tmp_path: Path):
    def user(name: str, *may: str) -> dict:
        keys = [{"id": f"AKIA{name.upper()}", "secret": f"{name}-secret"}]
        return {"name": name, "access_keys": keys, "policies": [allowing(it) for it in may]}

    users = [user("idler", "kms:*"), user("admin", "kms:*", "meridian:ReadHistory")]
    account = {"id": ACCOUNT, "users": users}
    seed = write(tmp_path, {"version": 1, "authorization": "enforced", "accounts": [account]})
    with started(Cluster(tmp_path, (US, EU), 1, seed=seed, flags=("--tls",))) as cluster:
        look("signing_in", MERIDIAN_ENDPOINT=cluster.endpoint)


@pytest.mark.slow
def test_the_console_of_a_cluster_that_forbids_faults(tmp_path: Path):
    with nodes(tmp_path, US, EU) as (endpoint, other):
        look("without_faults", MERIDIAN_ENDPOINT=endpoint, OTHER_PID=str(other.pid))


def test_a_report_leads_from_a_broken_promise_to_its_cause(tmp_path: Path):
    history = tmp_path / "history.jsonl"
    kept = [binary(), "simulate", "--seed", "7", "--history", history]
    subprocess.run(kept, check=True, capture_output=True, timeout=60)
    # As if a replica took itself for the primary.
    history.write_text(history.read_text().replace('"author":false', '"author":true'))
    judged = [binary(), "judge", history, "--report", tmp_path]
    assert subprocess.run(judged, capture_output=True, timeout=60).returncode != 0
    look("report", REPORT=str(tmp_path / "report.html"))


def test_a_report_starts_with_the_cause_and_the_error_of_the_application(tmp_path: Path):
    application = "import boto3; boto3.client('kms', 'us-east-1').create_key()"
    flags = ["--profile", "instant", "--fault", f"refuse {US} KMSInternalException"]
    command = [binary(), "test", *flags, "--report", tmp_path]
    command += ["--", sys.executable, "-c", application]
    no_retries = os.environ | {"AWS_MAX_ATTEMPTS": "1"}
    finished = subprocess.run(command, env=no_retries, capture_output=True, text=True, timeout=60)
    assert finished.returncode == 1, finished.stderr
    look("failure_report", REPORT=str(tmp_path / "instant" / "report.html"))


def test_a_report_ends_with_the_wait_of_its_application(tmp_path: Path):
    client = Path(__file__).with_name("waits") / "rotate.cjs"
    flags = ["--skip-waits", "--fault", f"cut {US} eu-west-1 at eu-west-1:ImportKeyMaterial#2"]
    command = [binary(), "test", *flags, "--profile", "instant", "--report", tmp_path]
    command += ["--", "node", client, client.parents[3] / "proto", "120"]
    variables = os.environ | {"NODE_PATH": str(node_modules())}
    finished = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=60)
    assert finished.returncode == 1, finished.stderr
    look("wait_report", REPORT=str(tmp_path / "instant" / "report.html"))
