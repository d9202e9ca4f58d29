"""Input beyond a limit is refused soon, in little memory, and with the limit's value."""

import gzip
import http.client
import json
import os
import resource
import subprocess
from collections.abc import Iterator
from pathlib import Path

import grpc
import pytest

from cluster import CALL_S, EU, US, Cluster, binary, started
from limits_table import LIMITS, names_limit
from wire import Wire, authorization

ADDRESS_SPACE = 2 << 30
TIME_S = 60

# Each thread reserves address space, so the cap must not depend on the number of cores.
FEW_THREADS = {"MALLOC_ARENA_MAX": "1", "TOKIO_WORKER_THREADS": "2"}

UP = ("up", "--ephemeral", "--listen", "0")
SCENARIO = "version: 1\nname: large\n"
REFUSE = {"refuse": {"code": "ThrottlingException"}}


def assert_refused(
    directory: Path, limit: str, *arguments: str, status: int = 1, stdin=subprocess.DEVNULL
) -> None:
    capped = ["sh", "-c", f'ulimit -v {ADDRESS_SPACE >> 10} && exec "$@"', "sh", binary()]
    finished = subprocess.run(
        [*capped, *arguments],
        cwd=directory,
        env=os.environ | FEW_THREADS,
        stdin=stdin,
        capture_output=True,
        text=True,
        timeout=TIME_S,
    )
    printed = finished.stdout + finished.stderr
    assert len(printed) < 4096, printed[:4096]
    assert "panicked" not in printed
    assert finished.returncode == status, printed
    assert names_limit(printed, limit), printed


@pytest.fixture(scope="module")
def capped(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A cluster whose address space may grow by at most ADDRESS_SPACE."""
    with started(Cluster(tmp_path_factory.mktemp("capped"), (US, EU), 1)) as cluster:
        pid = cluster._process.pid
        pages = int(Path(f"/proc/{pid}/statm").read_text().split()[0])
        cap = pages * resource.getpagesize() + ADDRESS_SPACE
        resource.prlimit(pid, resource.RLIMIT_AS, (cap, cap))
        yield cluster
        assert cluster.get("/health")[0] == 200
        assert "panicked" not in cluster._log.read_text()


@pytest.mark.parametrize(
    ("limit", "command", "status"),
    [
        ("scenario file", "scenario check large", 1),
        ("scenario file", "test --scenario large -- true", 2),
        ("seed file", "up --ephemeral --listen 0 --seed-file large", 1),
        ("node configuration file", "node --config large", 1),
        ("history file", "judge large", 1),
        ("CloudTrail log file", "scenario from-audit large", 1),
        ("baseline file", "hunt --baseline large -- true", 2),
        ("certificate file", "up --ephemeral --listen 0 --attestation-root large", 1),
    ],
)
def test_a_file_is_refused_by_its_size(tmp_path, limit, command, status):
    with (tmp_path / "large").open("wb") as sparse:
        sparse.truncate(LIMITS[limit] + 1)
    assert_refused(tmp_path, limit, *command.split(), status=status)


def test_key_material_is_refused_by_its_size(tmp_path, capped):
    with (tmp_path / "large").open("wb") as sparse:
        sparse.truncate(2 * ADDRESS_SPACE)
    command = ["key", "create", "--region", US, "--origin", "external", "--material", "large"]
    assert_refused(tmp_path, "key or key material file", *command, "--endpoint", capped.endpoint)


def test_a_file_without_an_end_is_refused(tmp_path):
    command = ["node", "--config", "/dev/stdin"]
    with subprocess.Popen(["yes", "# a comment"], stdout=subprocess.PIPE) as endless:
        assert_refused(tmp_path, "node configuration file", *command, stdin=endless.stdout)


def test_a_small_gzip_file_that_unpacks_to_gigabytes_is_refused(tmp_path):
    (tmp_path / "large.gz").write_bytes(gzip.compress(b"#" * (1 << 20)) * 4096)
    assert_refused(tmp_path, "scenario file", "scenario", "check", "large.gz")


def test_a_history_without_line_breaks_is_refused(tmp_path):
    (tmp_path / "large.gz").write_bytes(gzip.compress(b"1" * (1 << 20)) * 3000)
    assert_refused(tmp_path, "line of a history", "judge", "large.gz")


def in_input(value: str) -> str:
    call = f"{{other: {{operation: ListKeys, input: {value}}}}}"
    return f"timeline:\n  - {{region: us-east-1, call: {call}}}"


def alias_bomb(_: int) -> str:
    levels = [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 11)]
    return in_input(f"{{a0: &a0 x, {', '.join(levels)}}}")


def region_names(count: int) -> str:
    return ",".join(f"xx-test-{number}" for number in range(1, count + 1))


def slow(*values):
    return pytest.param(*values, marks=pytest.mark.slow)


@pytest.mark.parametrize(
    ("limit", "text"),
    [
        ("nesting in a YAML file", lambda n: in_input("{a: " * n + "1" + "}" * n)),
        ("nesting in a YAML file", lambda n: in_input("[" * 1000 * n)),
        ("`times` of a step", lambda n: f"timeline: [{{at: 0s, every: 1s, times: {n}, say: a}}]"),
        ("`clients` of a workload", lambda n: f"workload: {{operations: 1, clients: {n}}}"),
        ("`operations` of a workload", lambda n: f"workload: {{operations: {n}, clients: 1}}"),
        ("longest duration", lambda n: f"timeline: [{{at: {n}ms, say: a}}]"),
        ("regions", lambda n: f"topology: {{regions: [{region_names(n)}]}}"),
        slow("values that YAML aliases repeat", alias_bomb),
        slow("values in a YAML file", lambda n: in_input("{a: [" + "1," * n + "]}")),
        slow("steps in a timeline", lambda n: "timeline:\n" + "  - say: a\n" * n),
        slow(
            "keys in a scenario or seed",
            lambda n: (
                "keys:\n"
                + "".join(
                    f"  - {{name: k{i}, origin: generated, region: {US}}}\n" for i in range(n)
                )
            ),
        ),
    ],
)
def test_a_scenario_is_refused_before_it_runs(tmp_path, limit, text):
    (tmp_path / "large.yaml").write_text(SCENARIO + text(LIMITS[limit] + 1) + "\n")
    assert_refused(tmp_path, limit, "scenario", "run", "large.yaml", "--simulate")


@pytest.mark.parametrize(
    ("limit", "command", "status"),
    [
        ("regions", "up --ephemeral --listen 0 --regions {regions}", 1),
        ("regions", "test --regions {regions} -- true", 2),
        ("regions", "secrets create --dir secrets --regions {regions}", 1),
        ("nodes per region", "up --ephemeral --listen 0 --nodes-per-region {n}", 2),
        (
            "nodes per region",
            "secrets create --dir s --regions us-east-1 --nodes-per-region {n}",
            1,
        ),
        ("`operations` of a workload", "simulate --operations {n}", 2),
        ("longest duration", "hunt --budget 500000000000y -- true", 2),
        ("longest duration", "test --time-limit {n}ms -- true", 2),
        ("shortest duration", "chaos cut us-east-1 --for 999us --print", 2),
    ],
)
def test_a_flag_is_refused(tmp_path, limit, command, status):
    command = command.format(n=LIMITS[limit] + 1, regions=region_names(LIMITS["regions"] + 1))
    assert_refused(tmp_path, limit, *command.split(), status=status)


def test_a_seed_cannot_add_too_many_regions(tmp_path):
    replicas = region_names(LIMITS["regions"]).split(",")
    key = {"id": "mrk-" + "1" * 32, "account": "0" * 12, "region": US, "replicas": replicas}
    (tmp_path / "seed.json").write_text(json.dumps({"version": 1, "keys": [key]}))
    assert_refused(tmp_path, "regions", *UP, "--seed-file", "seed.json")


@pytest.mark.slow
def test_a_cluster_with_the_most_regions_starts(tmp_path):
    regions = tuple(region_names(LIMITS["regions"]).split(","))
    with started(Cluster(tmp_path, regions, 1)) as cluster:
        assert cluster.kms(regions[-1]).list_keys()["Keys"] == []


@pytest.mark.parametrize(
    "route",
    [
        "/chaos/faults",
        "/clock/advance",
        "/clock/skip",
        "/_localstack/chaos/faults",
        "/_localstack/chaos/effects",
    ],
)
@pytest.mark.parametrize("factor", [1, 8])
def test_the_body_of_a_route_is_limited(capped, route, factor):
    status, body = capped.http("POST", route, "a" * (factor * LIMITS["request body"] - 1))
    assert status == 413
    assert names_limit(json.loads(body)["error"], "request body")


def test_a_body_at_the_limit_is_read_and_its_error_is_short(capped):
    for route in ["/chaos/faults", "/clock/advance", "/clock/skip"]:
        status, body = capped.http("POST", route, {"a" * (LIMITS["request body"] - 7): 1})
        assert status == 400
        assert len(json.loads(body)["error"]) <= LIMITS["error message over HTTP"]


def test_the_body_of_a_kms_request_is_limited(capped):
    answer = Wire(capped).call("ListKeys", b" " * (LIMITS["request body"] + 1))
    assert answer.status == 413
    assert names_limit(answer.json["message"], "request body")


def test_a_grpc_message_for_the_chaos_service_is_limited(capped):
    with grpc.insecure_channel(capped.address) as channel, pytest.raises(grpc.RpcError) as raised:
        add_fault = channel.unary_unary("/meridian.v1.Chaos/AddFault")
        add_fault(bytes(LIMITS["request body"] + 1), timeout=CALL_S)
    assert raised.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
    assert names_limit(raised.value.details(), "request body")


def test_an_error_of_iam_is_short(capped):
    form = b"Version=2010-05-08&Action=GetRole&RoleName=" + b"a" * 900_000
    answer = Wire(capped).call(
        "",
        form,
        Content_Type="application/x-www-form-urlencoded",
        X_Amz_Target=None,
        Authorization=authorization(US, service="iam"),
    )
    assert b"aaa [...] aaa" in answer.body
    assert len(answer.body) < LIMITS["error message over HTTP"] + 1024


def test_an_encryption_context_is_limited(capped):
    wire, limit = Wire(capped), "encryption context of a new ciphertext"
    key = wire.call("CreateKey").json["KeyMetadata"]["KeyId"]
    request = {"KeyId": key, "Plaintext": "aGk="}
    context = {"k": "v" * (LIMITS[limit] - 1)}
    assert wire.call("Encrypt", request | {"EncryptionContext": context}).status == 200
    error = wire.call("Encrypt", request | {"EncryptionContext": context | {"l": ""}}).json
    assert error["__type"] == "ValidationException"
    assert names_limit(error["message"], limit)


@pytest.mark.parametrize(
    ("limit", "fault"),
    [
        ("ID or key name in a fault", lambda n: {"id": "a" * n, "region": EU, "cut": {}}),
        (
            "ID or key name in a fault",
            lambda n: {"calls": {"region": EU, "key_id": "a" * n}} | REFUSE,
        ),
        ("longest duration", lambda n: {"region": EU, "skew_clock": {"by_ms": n}}),
        (
            "error code in a fault",
            lambda n: {"calls": {"region": EU}, "refuse": {"code": "A" * n, "status_code": 400}},
        ),
    ],
)
def test_a_value_in_a_fault_is_limited(capped, limit, fault):
    status, body = capped.http("POST", "/chaos/faults", fault(LIMITS[limit] + 1))
    assert status == 400
    assert names_limit(json.loads(body)["error"], limit)


@pytest.mark.slow
def test_active_faults_are_limited(capped):
    connection = http.client.HTTPConnection("127.0.0.1", capped.port, timeout=CALL_S)

    def add(number: int) -> tuple[int, str]:
        fault = {"id": f"f{number}", "calls": {"region": EU, "key_id": f"k{number}"}} | REFUSE
        connection.request("POST", "/chaos/faults", json.dumps(fault).encode())
        response = connection.getresponse()
        return response.status, response.read().decode()

    try:
        assert {add(number)[0] for number in range(LIMITS["active faults"])} == {200}
        status, body = add(-1)
        assert status == 409
        assert names_limit(body, "active faults")
        assert add(0)[0] == 200, "a fault can still be replaced"
        assert capped.http("DELETE", "/chaos/faults/f0")[0] == 200
        assert add(-1)[0] == 200
    finally:
        connection.close()
        capped.http("DELETE", "/chaos/faults")
