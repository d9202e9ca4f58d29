"""The story as far as the key helpers of the packages in clients/ go."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import cache
from itertools import product

import pytest

import calls
from cases import CLUSTERS, PROFILES, Case, cover_pairs
from client_programs import FIXTURES
from cluster import US, binary
from fixture_drivers import CREATE, START, Fixture
from matrix_cluster import cluster as cluster
from story import Story
from story_faults import FAULTS


def steps_of(fault):
    if fault == "none":
        return [None]
    return Fixture.steps if FAULTS[fault].selects_requests else ["create"]


POSSIBLE = [
    Case(client, profile, fault, step, kind)
    for client, profile, fault, kind in product(FIXTURES, PROFILES, FAULTS, CLUSTERS)
    for step in steps_of(fault)
]
QUICK = [
    Case("python", "aws-typical", "lost_response", "create", "up"),
    Case("javascript", "instant", "throttling", "import", "up"),
    Case("go", "aws-typical", "none", None, "up"),
    Case("java", "instant", "lost_response", "replicate", "up"),
    Case("rust", "instant", "lost_response", "import", "up"),
]
SLOW = [pytest.param(it, marks=pytest.mark.slow) for it in cover_pairs(POSSIBLE, QUICK)]


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    return cache(lambda client: FIXTURES[client](tmp_path_factory.mktemp(client)))


@pytest.fixture(autouse=True)
def _program(monkeypatch):
    monkeypatch.setenv("MERIDIAN_BIN", str(binary()))


# The first run on a machine downloads and compiles the SDKs.
@pytest.mark.timeout(900)
@pytest.mark.parametrize("case", QUICK + SLOW, ids=str)
def test_the_helper_creates_one_key_that_works_everywhere(case, built, cluster, tmp_path):
    with ThreadPoolExecutor(1) as executor, ExitStack() as cleanup:
        driver = Fixture(built(case.client), cluster, tmp_path, cleanup)
        story = Story(case, cluster, driver, executor)
        story.observer.http("PUT", f"/chaos/profile/{case.profile}")
        key = story.create_everywhere()
    marks = {it.get("client") for it in story.observer.requests()}
    if case.profile == "always-stale":
        # This lag is short enough for the helper to wait it out.
        for kms in story.kms.values():
            calls.encrypt(kms, "alias/orders")

    story.observer.http("PUT", "/chaos/profile/instant")
    clients = list(story.kms.values())
    for kms in clients:
        assert [it["KeyId"] for it in kms.list_keys()["Keys"]] == [key]
    ciphertexts = [calls.encrypt(kms, "alias/orders", b"data") for kms in clients]
    story.check_decrypts_everywhere(ciphertexts, b"data", calls.current_material(clients[0], key))
    assert marks == {"fixture"}


@pytest.mark.slow
@pytest.mark.parametrize("client", FIXTURES)
def test_meridian_test_does_not_blame_the_application(client, built, tmp_path):
    """With the default profile, in real time."""
    fault = f"--fault=refuse {US} ThrottlingException --operation CreateKey --first 2"
    (tmp_path / "calls").write_text(f"{json.dumps(START)}\n{json.dumps(CREATE)}\n")
    command = ["sh", "-c", '"$@" < calls', "sh", *built(client)]
    finished = subprocess.run(
        [binary(), "test", "--output=json", fault, "--", *command],
        cwd=tmp_path,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    assert finished.returncode == 0, finished.stderr
    assert '"mrk-' in finished.stderr
    [run] = json.loads(finished.stdout)["runs"]
    assert (run["name"], run["status"], run["warnings"]) == ("aws-typical", "survived", [])
    assert "✗" not in finished.stderr
