"""`POST /reset`, and the other routes and flags that the client packages use."""

import base64
import http.client
import json
import shutil
import socket
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import boto3
import pytest

from calls import DAY_S, create_key, encrypt, error_code, eventually, key_state
from cluster import ACCOUNT, AP, CALL_S, EU, SA, US, Cluster, binary, started
from reset_calls import (
    GENERATED,
    GENERATED_KEY,
    add_fault,
    ask,
    assert_no_violation,
    key_ids,
    reset,
    write_seed,
)

IMPORTED = "mrk-1234abcd12ab34cd56ef1234567890ab"
IMPORTED_KEY = {
    "id": IMPORTED,
    "account": ACCOUNT,
    "region": US,
    "replicas": [EU],
    "origin": "EXTERNAL",
    "materials": [{"bytes": base64.b64encode(bytes(range(32))).decode()}],
}
LINK = {"from": US, "to": EU}


def history(cluster: Cluster) -> list[dict]:
    return [json.loads(line) for line in cluster.record.read_text().splitlines()]


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    directory = tmp_path_factory.mktemp("reset")
    seed = write_seed(directory, keys=[IMPORTED_KEY, GENERATED_KEY])
    record = directory / "history.jsonl"
    with started(Cluster(directory, (US, EU), 3, record=record, seed=seed)) as cluster:
        yield cluster


@pytest.fixture
def seeded(shared: Cluster) -> Iterator[Cluster]:
    """A recorded cluster in the state of its seed. No test may leave a violation in its history."""
    yield shared
    reset(shared)
    assert_no_violation(shared)


def test_a_reset_returns_keys_principals_faults_and_clock_to_the_seed(seeded):
    us, eu = seeded.kms(US), seeded.kms(EU)
    iam = boto3.client(
        "iam",
        region_name=US,
        endpoint_url=seeded.endpoint,
        aws_access_key_id=ACCOUNT,
        aws_secret_access_key="any",
    )
    ciphertexts = [encrypt(us, key) for key in (IMPORTED, GENERATED)]
    us.create_alias(AliasName="alias/orders", TargetKeyId=create_key(us)["KeyId"])
    eu.disable_key(KeyId=IMPORTED)
    iam.create_user(UserName="ann")
    seeded.advance_clock("400d")
    add_fault(seeded, link=LINK, cut={})

    assert "reset" in seeded.command("reset")

    assert (key_ids(seeded, US), key_ids(seeded, EU)) == ({IMPORTED, GENERATED}, {IMPORTED})
    assert eu.decrypt(CiphertextBlob=ciphertexts[0])["Plaintext"] == b"a secret"
    assert us.decrypt(CiphertextBlob=ciphertexts[1])["Plaintext"] == b"a secret"
    us.create_alias(AliasName="alias/orders", TargetKeyId=GENERATED)
    iam.create_user(UserName="ann")
    assert ask(seeded, "GET", "/chaos/faults")["faults"] == []
    assert [it["clock_offset_ms"] for it in ask(seeded, "GET", "/regions")] == [0, 0]
    assert seeded.get("/health")[0] == 200


def test_a_reset_does_not_import_the_seed_again(seeded):
    reset(seeded)
    lines = history(seeded)
    last = max(at for at, line in enumerate(lines) if line.get("type") == "reset")
    explains = any(line.get("type") in ("outcome", "other_request") for line in lines)
    assert lines[0]["version"] == (4 if explains else 3)
    assert [line["type"] for line in lines[last + 1 :]] == ["restored", "saw", "saw", "saw"]


def test_the_console_forgets_what_was_before_a_reset(seeded):
    key = create_key(seeded.kms(US))["KeyId"]
    seeded.advance_clock("400d")
    assert key.encode() in seeded.get("/events/now")[1]
    reset(seeded)
    events = seeded.get("/events/now")[1]
    assert key.encode() not in events and GENERATED.encode() in events


def test_connections_survive_a_reset(seeded):
    node = seeded.region_status(US)["nodes"][0]["address"]
    connections = [http.client.HTTPConnection(it, timeout=CALL_S) for it in (seeded.address, node)]
    for _ in range(2):
        for connection in connections:
            connection.request("GET", "/health")
            assert json.load(connection.getresponse())["status"] == "ok"
            connection.auto_open = False
        reset(seeded)
    assert len(seeded.kms(US, address=node).list_keys()["Keys"]) == 2


@pytest.mark.parametrize(
    "fault",
    [
        {"region": EU, "crash": {}},
        pytest.param({"node": f"{EU}/1", "replace": {}}, marks=pytest.mark.slow),
        pytest.param({"node": f"{EU}/1", "pause": {}}, marks=pytest.mark.slow),
        pytest.param({"region": EU, "fill_disk": {}}, marks=pytest.mark.slow),
        {"region": EU, "slow_disk": {"by_ms": 600_000}},
        {"link": LINK, "pause": {}},
    ],
    ids=" ".join,
)
def test_a_reset_works_under_a_fault_and_no_message_from_before_arrives(seeded, fault):
    us = seeded.kms(US)
    key = create_key(us, MultiRegion=True)["KeyId"]
    add_fault(seeded, **fault)
    us.replicate_key(KeyId=key, ReplicaRegion=EU)
    reset(seeded)
    assert all(node["reachable"] for node in seeded.region_status(EU)["nodes"])
    new = create_key(us, MultiRegion=True)["KeyId"]
    us.replicate_key(KeyId=new, ReplicaRegion=EU)
    assert ask(seeded, "GET", "/convergence") == {"converged": True}
    assert key_ids(seeded, EU) == {IMPORTED, new}


@pytest.mark.slow
def test_a_delayed_message_does_not_bring_a_key_back(seeded):
    us = seeded.kms(US)
    key = create_key(us, MultiRegion=True)["KeyId"]
    delay = {"link": LINK, "delay": {"by_ms": 1500}}
    add_fault(seeded, **delay)
    us.replicate_key(KeyId=key, ReplicaRegion=EU)
    reset(seeded)
    # A message that is sent later and delayed as long arrives after the old one would have.
    new = create_key(us, MultiRegion=True)["KeyId"]
    add_fault(seeded, **delay)
    us.replicate_key(KeyId=new, ReplicaRegion=EU)
    seeded.skip_time(10)
    assert key_state(seeded.kms(EU), new) == "Enabled"
    assert key_ids(seeded, EU) == {IMPORTED, new}


@pytest.mark.slow
def test_a_write_from_before_a_reset_has_no_effect_after_it(seeded):
    add_fault(seeded, calls={"region": US, "operation": "CreateKey"}, delay={"by_ms": 2000})
    seeded.injects = True
    with ThreadPoolExecutor() as pool:
        late = pool.submit(error_code, seeded.kms(US).create_key)
        eventually(lambda: ask(seeded, "GET", "/chaos/faults")["fired"].get("calls delay"), 1)
        reset(seeded)
        assert late.result() is not None
    assert key_ids(seeded, US) == {IMPORTED, GENERATED}


def test_a_node_that_loses_its_storage_after_a_reset_gets_the_seed(seeded):
    reset(seeded)
    node = seeded.region_status(US)["nodes"][2]["address"]
    with seeded.fault(node=f"{US}/3", replace={}):
        eventually(lambda: seeded.region_status(US)["nodes"][2]["reachable"], False)
    eventually(lambda: seeded.region_status(US)["nodes"][2].get("applied_index"), bool)
    assert key_state(seeded.kms(US, address=node), GENERATED) == "Enabled"


def test_regions_start_on_first_use_while_a_history_is_recorded(tmp_path):
    with started(Cluster(tmp_path, (US,), 1, record=tmp_path / "history.jsonl")) as cluster:
        key = create_key(cluster.kms(US), MultiRegion=True)["KeyId"]
        assert history(cluster)[0]["version"] == 1
        with ThreadPoolExecutor() as pool:
            eu = cluster.kms(EU)
            assert not any(pool.map(lambda _: eu.list_keys()["Keys"], range(4)))
        cluster.kms(US).replicate_key(KeyId=key, ReplicaRegion=SA)
        assert cluster.http("POST", "/chaos/faults", {"node": "us-west-2/2", "crash": {}})[0] == 400
        with cluster.fault(link={"from": US, "to": AP}, cut={}):
            pass
        assert_no_violation(cluster)
        header, *lines = history(cluster)
        assert (header["version"], header["regions"]) == (3, [US])
        assert [it["name"] for it in lines if it["type"] == "region_added"] == [EU, SA, AP]
        assert not [it for it in lines if it["type"] == "fail" and it["call"] <= 6]
        assert ask(cluster, "POST", "/reset")["regions"] == [US, EU, SA, AP]
        assert key_ids(cluster, SA) == set()
    judged = subprocess.run(
        [binary(), "judge", cluster.record], capture_output=True, timeout=CALL_S
    )
    assert judged.returncode == 0, judged


def test_a_data_directory_is_reset_only_if_that_is_allowed(tmp_path):
    data, seed = tmp_path / "data", write_seed(tmp_path, keys=[GENERATED_KEY])
    with started(Cluster(tmp_path, (US,), 3, data=data, seed=seed)) as cluster:
        key = create_key(cluster.kms(US))["KeyId"]
        status, body = cluster.http("POST", "/reset")
        assert status == 409 and "--allow-reset" in json.loads(body)["error"]
    allowed = Cluster(tmp_path, (US,), 3, data=data, seed=seed, flags=("--allow-reset",))
    with started(allowed) as cluster:
        assert key_ids(cluster, US) == {GENERATED, key}
        for _ in range(2):
            reset(cluster)
            assert key_ids(cluster, US) == {GENERATED}
            key = create_key(cluster.kms(US))["KeyId"]
        cluster.kill()
    with started(Cluster(tmp_path, (US,), 3, data=data)) as cluster:
        assert key_ids(cluster, US) == {GENERATED, key}


@pytest.mark.parametrize("first_flags", [(), ("--allow-reset",)])
def test_a_reset_returns_to_the_snapshot_after_a_restart(tmp_path, first_flags):
    data = tmp_path / "data"
    with started(Cluster(tmp_path, (US,), 1)) as cluster:
        key = create_key(cluster.kms(US))["KeyId"]
        cluster.command("snapshot", "save", "saved")
    with started(Cluster(tmp_path, (US,), 1, data=data, flags=("--from=saved", *first_flags))):
        (tmp_path / "saved").unlink()
    with started(Cluster(tmp_path, (US,), 1, data=data, flags=("--allow-reset",))) as cluster:
        later = create_key(cluster.kms(US))["KeyId"]
        copy = data / "reset-snapshot"
        content = copy.read_bytes()
        copy.write_bytes(content[:-1])
        status, body = cluster.http("POST", "/reset")
        assert status != 200 and copy.name in json.loads(body)["error"]
        assert key_ids(cluster, US) == {key, later}
        copy.write_bytes(content)
        reset(cluster)
        assert key_ids(cluster, US) == {key}


def test_a_reset_after_a_restart_keeps_generated_material_and_follows_the_seed_file(tmp_path):
    other = GENERATED_KEY | {"id": IMPORTED}
    seed = write_seed(tmp_path, keys=[GENERATED_KEY, other])
    cluster = Cluster(tmp_path, (US,), 1, data=tmp_path / "d", seed=seed, flags=("--allow-reset",))
    with started(cluster):
        ciphertext = encrypt(cluster.kms(US), GENERATED)
        cluster.kill()
    with started(cluster):
        reset(cluster)
        assert cluster.kms(US).decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"a secret"
    write_seed(tmp_path, keys=[other])
    with started(cluster):
        reset(cluster)
        assert key_ids(cluster, US) == {IMPORTED}


@pytest.mark.slow
def test_a_start_finishes_a_reset_that_was_killed(tmp_path):
    data = tmp_path / "data"
    with started(Cluster(tmp_path, (US,), 3, data=data)) as cluster:
        cluster.command("snapshot", "save", "empty")
        create_key(cluster.kms(US))
    # What a reset leaves that has deleted the data of its first node.
    shutil.move(tmp_path / "empty", data / "reset-pending")
    shutil.rmtree(data / US / "node-1" / "raft")
    with started(Cluster(tmp_path, (US,), 3, data=data)) as cluster:
        assert key_ids(cluster, US) == set()
        assert not (data / "reset-pending").exists()


def test_a_cluster_of_node_processes_refuses(tmp_path):
    create = [binary(), "secrets", "create", "--regions", US, "--dir", tmp_path]
    subprocess.run(create, check=True, capture_output=True, timeout=CALL_S)
    cluster = Cluster(tmp_path, (US,), 1)
    with socket.create_server(("127.0.0.1", 0)) as free:
        cluster.port = free.getsockname()[1]
    (tmp_path / "node.toml").write_text(f"""
        region = "{US}"
        node_id = 1
        listen = "{cluster.address}"
        peer_listen = "127.0.0.1:0"
        cluster_secret_file = "cluster.key"
        root_key_file = "{US}.key"
        allow_chaos = true
        regions.{US} = [{{id = 1, address = "127.0.0.1:0"}}]
    """)
    command = [binary(), "node", "--config", "node.toml"]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE) as node:
        try:
            assert b"serves clients" in node.stdout.readline()
            for route in ("POST /reset", "GET /convergence"):
                status, body = cluster.http(*route.split())
                assert status == 409 and "`meridian node`" in json.loads(body)["error"]
        finally:
            node.kill()


def test_each_route_needs_its_right_and_is_audited(tmp_path):
    def user(name: str, action: str) -> dict:
        statement = {"Effect": "Allow", "Action": action, "Resource": "*"}
        return {
            "name": name,
            "access_keys": [{"id": f"AKIA{name.upper()}", "secret": "secret"}],
            "policies": [{"Version": "2012-10-17", "Statement": [statement]}],
        }

    rights = {
        "/reset": "InjectFault",
        "/snapshot": "SaveSnapshot",
        "/clock/advance": "AdvanceClock",
    }
    users = [user(right, f"meridian:{right}") for right in rights.values()]
    seed = write_seed(
        tmp_path, authorization="enforced", accounts=[{"id": ACCOUNT, "users": users}]
    )
    audit = tmp_path / "audit.jsonl"
    with started(Cluster(tmp_path, (US,), 1, seed=seed, flags=("--audit", str(audit)))) as cluster:
        assert [cluster.get(path)[0] for path in ("/clock", "/convergence")] == [403, 403]
        for held in rights.values():
            cluster.administrator = (f"AKIA{held.upper()}", "secret")
            for path, needed in rights.items():
                status, _ = cluster.http("POST", path, {"seconds": 1})
                assert status == (200 if held == needed else 403), (held, path)
        assert [cluster.get(path)[0] for path in ("/clock", "/convergence?timeout_ms=9")] == [
            200
        ] * 2
        cluster.administrator = ("AKIAINJECTFAULT", "secret")
        cluster.command("reset")
    records = [json.loads(line) for line in audit.read_text().splitlines()]
    allowed = [it["eventName"] for it in records if "errorCode" not in it]
    assert allowed == ["Reset", "SaveSnapshot", "AdvanceClock", "Reset"]


def test_a_reset_refills_the_request_quotas(tmp_path):
    with started(Cluster(tmp_path, (US,), 1, flags=("--throttle=0.0001",))) as cluster:
        for _ in range(2):
            codes = [error_code(cluster.kms(US).create_key) for _ in range(2)]
            assert codes == [None, "ThrottlingException"]
            reset(cluster)


def test_the_clock_is_read_and_moved_over_http(seeded):
    def times(answer: dict) -> dict[str, float]:
        regions = answer["regions"]
        return {it["region"]: datetime.fromisoformat(it["now"]).timestamp() for it in regions}

    moved = ask(seeded, "POST", "/clock/advance", {"seconds": 10 * DAY_S, "region": EU})
    assert list(times(moved)) == [EU]
    now = times(ask(seeded, "GET", "/clock"))
    assert round((now[EU] - now[US]) / DAY_S) == 10
    for wrong in ({}, {"seconds": -1}, {"seconds": 1, "region": "mars"}, {"seconds": 1, "days": 1}):
        status, body = seeded.http("POST", "/clock/advance", wrong)
        assert status == 400 and json.loads(body)["error"]


def test_convergence_says_what_is_left(seeded):
    with seeded.fault(link=LINK, cut={}):
        key = create_key(seeded.kms(US), MultiRegion=True)["KeyId"]
        seeded.kms(US).replicate_key(KeyId=key, ReplicaRegion=EU)
        reason = f"{US} has changes that {EU} has not acknowledged"
        answer = ask(seeded, "GET", "/convergence?timeout_ms=50")
        assert answer == {"converged": False, "reason": reason}
    assert ask(seeded, "GET", "/convergence") == {"converged": True}
    assert key_state(seeded.kms(EU), key) == "Enabled"
    assert seeded.get("/convergence?timeout_ms=soon")[0] == 400


def test_up_prints_one_line_of_json_and_a_reset_returns_to_its_profile(tmp_path):
    seed = write_seed(tmp_path, keys=[GENERATED_KEY])
    flags = ["--regions", US, "--nodes-per-region", "1", "--profile", "aws-typical"]
    command = [binary(), "up", "--ephemeral", "--attached", "--listen", "0", "--output", "json"]
    with subprocess.Popen(
        [*command, *flags, "--seed-file", seed], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as process:
        printed = json.loads(process.stdout.readline())
        cluster = Cluster(tmp_path, (US,), 1)
        cluster.port = int(printed["endpoint"].rpartition(":")[2])
        status = cluster.region_status(US)
        nodes = [f"http://{node['address']}" for node in status["nodes"]]
        region = {"name": US, "endpoint": f"http://{status['address']}", "nodes": nodes}
        assert printed["regions"] == [region]
        assert printed["environment"]["AWS_ENDPOINT_URL_KMS"] == cluster.endpoint
        assert key_ids(cluster, US) == {GENERATED}
        profile = ask(cluster, "GET", "/chaos/faults")["faults"]
        assert profile[0]["id"] == "aws-typical-0"
        cluster.heal()
        reset(cluster)
        assert ask(cluster, "GET", "/chaos/faults")["faults"] == profile
        assert process.communicate(timeout=CALL_S)[0] == b""
