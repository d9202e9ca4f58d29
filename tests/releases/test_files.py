"""The scenarios, seeds, configurations, histories and gRPC schema of every release still work."""

import json
from pathlib import Path

import pytest

from frozen import PROGRAM, RELEASES, differences, unpack
from processes import output, run, up
from programs import program

PROTO = Path(__file__).parents[2] / "proto"


@pytest.fixture(scope="module", params=RELEASES)
def files(request, tmp_path_factory):
    return unpack(request.param, "files", tmp_path_factory.mktemp("files") / request.param)


def test_every_scenario_passes_unchanged(files):
    scenarios = sorted(files.glob("scenarios/*.yaml"))
    assert len(scenarios) >= 15
    output(PROGRAM, "scenario", "check", *scenarios)
    for scenario in scenarios:
        output(PROGRAM, "scenario", "run", scenario, "--simulate")


def test_a_scenario_passes_on_a_real_cluster(files):
    output(PROGRAM, "scenario", "run", files / "scenarios/created-but-not-replicated.yaml")


def test_the_seed_starts_a_cluster(files):
    with up(PROGRAM, files, "--ephemeral", "--seed=seed.yaml", waits_for_nodes=False, banner=True):
        assert "2 keys" in (files / "up.log").read_text()


def test_the_example_configuration_is_valid(files):
    # A node reads its key files only after it has accepted all of its configuration.
    flags = ["--region=us-east-1", "--node-id=1", "--listen=127.0.0.1:0"]
    flags += [
        "--peer-listen=127.0.0.1:0",
        "--cluster-secret-file=missing",
        "--root-key-file=missing",
    ]
    _, _, stderr = run(PROGRAM, "node", "--config=node.toml", *flags, cwd=files)
    assert stderr.startswith("error: reading missing: No such file"), stderr


def test_every_history_gets_the_verdict_that_it_had(files):
    for name, old in json.loads((files / "verdicts.json").read_text()).items():
        flags = ("--output=json", f"--report={files / 'report'}")
        new = json.loads(output(PROGRAM, "judge", files / "histories" / name, *flags))
        for member in ("seen", "calls", "faults", "violation"):
            assert not differences(old[member], new[member]), name
        was_checked = {it for it, times in old.get("checked", old.get("looked")).items() if times}
        assert was_checked <= {it for it, times in new["checked"].items() if times}, name

        report = json.loads((files / "report/report.json").read_text())
        assert len(report["faults"]) == sum(old["faults"].values())
        # The page draws a fault by its place.
        places = {"link", "node", "region", "calls", "keys", "everywhere", "advance_clock"}
        faults = [it["fault"] for it in report["events"] if it["type"] == "fault_began"]
        assert [it for it in faults if not places & it.keys()] == [], name


def test_the_grpc_schema_has_no_breaking_change(files):
    # Only nodes of one release speak meridian/node.
    rules = {"use": ["FILE"], "ignore": ["meridian/node"]}
    if files.name == "6ab203b":
        # The exceptions in CHANGELOG.md.
        rules = {
            "use": ["WIRE_JSON"],
            "ignore": [f"meridian/v1/{it}.proto" for it in ("node", "chaos", "options")],
            "ignore_only": {"RPC_SAME_REQUEST_TYPE": ["meridian/v1/audit.proto"]},
        }
    config = json.dumps({"version": "v2", "breaking": rules})
    against = f"--against={files / 'descriptors.binpb'}"
    output(program("buf"), "breaking", f"--config={config}", against, cwd=PROTO)
