"""A stream's deadline gives the same verdict with and without --skip-waits, in any language."""

import sys
from pathlib import Path

import pytest

from harness import result_of
from programs import node_modules, program
from toolchains import ROOT, go_stories_with_stubs, run, rust_example

CLIENTS = Path(__file__).with_name("waits")
slow = pytest.mark.slow


@pytest.fixture(
    scope="module", params=["sync", "aio", "node", "rust", pytest.param("go", marks=slow)]
)
def client(request, tmp_path_factory):
    """A command that waits for a replica in eu-west-1, without its timeout in seconds."""
    match request.param:
        case "sync" | "aio":
            return sys.executable, CLIENTS / "watch_replica.py", ROOT / "proto", request.param
        case "node":
            path = f"NODE_PATH={node_modules()}"
            return "env", path, "node", CLIENTS / "rotate.cjs", ROOT / "proto"
        case "rust":
            return (rust_example("rotate_tonic"),)
    stories = go_stories_with_stubs(tmp_path_factory.mktemp("go"))
    run(stories, program("go"), "build", "-o", "client", "./watchreplica")
    return (stories / "client",)


# Ten minutes can only pass by skipping.
timing = pytest.mark.parametrize(
    ("flags", "delay_s"),
    [
        pytest.param(["--skip-waits"], 600, id="long-skipped"),
        pytest.param(["--skip-waits"], 12, id="skipped", marks=slow),
        pytest.param([], 12, id="real", marks=slow),
    ],
)


def wait(client, flags, delay_s, timeout_s, code):
    fault = f"--fault=slow-replicas eu-west-1 {delay_s}s"
    result = result_of(*flags, fault, "--", *client, str(timeout_s), code=code)
    assert result["faults"][0]["prolonged_waits"] == 1
    assert "affected no call" not in str(result["gaps"])
    return result


@timing
def test_a_short_deadline_expires(client, flags, delay_s):
    [unresolved] = wait(client, flags, delay_s, delay_s // 2, code=1)["unresolved_waits"]
    # Without the clock plugin, grpcio keeps the timeout of a service config to itself.
    is_sent = flags or client[0] != sys.executable
    assert unresolved["end"] == ("deadline_exceeded" if is_sent else "gave_up")
    assert unresolved["cause"]["state"] == "the key stayed in Creating"


@timing
def test_a_sufficient_deadline_survives(client, flags, delay_s):
    result = wait(client, flags, delay_s, delay_s * 4, code=0)
    assert result["unresolved_waits"] == []
    assert any(it["skipped_ms"] for it in result["application"]["waits"]) == bool(flags)


def test_the_result_says_what_could_not_be_skipped():
    # Nothing is due, and the program has no plugin that could say that it is idle.
    flags = ("--skip-waits", "--fault=cut us-east-1 eu-west-1")
    result = result_of(*flags, "--", rust_example("rotate_tonic"), "8", code=1)
    assert result["time"]["not_skipped_ms"] > 0
