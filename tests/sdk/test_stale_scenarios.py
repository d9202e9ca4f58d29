"""Stale writes in scenarios, live and simulated, and in `meridian test`."""

import json
import subprocess
import sys

import pytest

from cluster import EU, US, binary
from iam_calls import OPEN_ACCOUNT, document, policy, trusting

ORDERS = {
    "name": "orders",
    "origin": "external",
    "region": US,
    "replicas": [EU],
    "materials": [1, 2],
    "aliases": ["alias/orders"],
}


def meridian(directory, *arguments):
    finished = subprocess.run(
        [binary(), *arguments], cwd=directory, capture_output=True, text=True, timeout=120
    )
    assert finished.returncode == 0, f"{arguments}\n{finished.stdout}{finished.stderr}"


def scenario(directory, **fields):
    path = directory / "scenario.json"
    common = {"version": 5, "name": "stale", "topology": {"regions": [US, EU]}, "keys": [ORDERS]}
    path.write_text(json.dumps(common | fields))
    return path


def call(operation, error=None, **request):
    expected = {"error": error} if error else "ok"
    return {"region": US, "call": {operation: request}, "expect": expected}


def stale_writes(region, lag, *flags):
    return {"fault": " ".join(["stale", region, lag, "--writes", *flags]), "for": "1m"}


ANSWERS = [
    call("encrypt", key="alias/orders", **{"as": "settled"}) | {"region": EU},
    call("create", key="new", origin="generated"),
    *(
        call("create_alias", "NotFoundException", key="new", alias="alias/new") | {"node": node}
        for node in (1, 2, 3)
    ),
    call("describe", "NotFoundException", key="new"),
    call("schedule", key="orders"),
    call("cancel", "KMSInvalidStateException: is not pending deletion", key="orders"),
    call("create_alias", key="new", alias="alias/new") | {"delay": "2500ms"},
    # Only the true state rejects this.
    call("create_alias", "AlreadyExistsException", key="new", alias="alias/new"),
    call("cancel", key="orders"),
    {"heal": "all"},
]


@pytest.mark.parametrize(
    "flags", [["--simulate"], pytest.param([], marks=pytest.mark.serial)], ids=["simulated", "live"]
)
@pytest.mark.parametrize("cause", ["fault", "profile"])
def test_the_simulator_and_a_cluster_give_the_same_answers(tmp_path, cause, flags):
    if cause == "fault":
        path = scenario(tmp_path, timeline=[stale_writes(US, "2s"), *ANSWERS])
    else:
        path = scenario(tmp_path, profile="always-stale", timeline=ANSWERS)
    meridian(tmp_path, "scenario", "run", path, *flags)


@pytest.mark.parametrize("mix", ["rotation", "replicas", "primaries"])
@pytest.mark.parametrize("cause", ["faults", "profile"])
def test_stale_writes_violate_no_guarantee(tmp_path, cause, mix):
    # Requests that a fault spares let more of the workload succeed.
    faults = [
        *(stale_writes(it, "2s", "--probability=0.5") for it in (US, EU)),
        stale_writes(US, "5s", "--part=materials", "--probability=0.3"),
        stale_writes(EU, "5s", "--part=key-state"),
    ]
    outages = [
        {"every": "3s", "times": 3, "for": "1s", "fault": f"crash {US}/leader"},
        {"at": "4s", "for": "2s", "fault": f"cut {EU}"},
    ]
    path = scenario(
        tmp_path,
        workload={"operations": 300, "mix": mix},
        timeline=[*(faults if cause == "faults" else [{"profile": "always-stale"}]), *outages],
    )
    history = tmp_path / "history.jsonl"
    for seed in range(5):
        flags = ["--simulate", f"--random-seed={seed}", f"--history={history}"]
        meridian(tmp_path, "scenario", "run", path, *flags)
        assert "checked this write against stale data" in history.read_text()


APPLICATION = """
import boto3, pytest

for region in "us-east-1", "eu-west-1":
    kms = boto3.client("kms", region)
    for alias in "alias/seeded", "alias/orders":
        kms.encrypt(KeyId=alias, Plaintext=b"x")
with pytest.raises(kms.exceptions.NotFoundException):
    kms.disable_key(KeyId=kms.create_key()["KeyMetadata"]["KeyId"])
"""


def test_a_run_starts_with_its_role_and_keys_visible(tmp_path):
    role = {"name": "app", "trust": trusting(), "policies": [document(policy("Allow", "kms:*"))]}
    seed = {
        "version": 4,
        "accounts": [{"id": OPEN_ACCOUNT, "roles": [role]}],
        "keys": [ORDERS | {"name": "seeded", "aliases": ["alias/seeded"]}],
    }
    (tmp_path / "seed.json").write_text(json.dumps(seed))
    path = scenario(tmp_path, profile="always-stale", timeline=[{"say": "Started."}])
    flags = ["--seed-file=seed.json", "--role=app", f"--scenario={path}"]
    meridian(tmp_path, "test", *flags, "--", sys.executable, "-c", APPLICATION)
