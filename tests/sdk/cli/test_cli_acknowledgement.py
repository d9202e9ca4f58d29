"""The `key` commands and scenarios while a replica's acknowledgement is missing."""

import json
import subprocess

import pytest

from calls import eventually
from cluster import EU, binary
from key_commands import CREATE_IMPORTED, KeyCommands

PENDING = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION"


@pytest.fixture
def keys(links, tmp_path):
    keys = KeyCommands(links, tmp_path)
    keys.run(CREATE_IMPORTED)
    links.command("chaos", "hold-material", EU)
    keys.run("import pay --material random --all-regions")
    return keys


def test_key_show_says_not_acknowledged(keys):
    def show():
        return keys.execute(keys.line("show pay", "table"))

    assert "not acknowledged" in show()
    assert "confirm" not in show()
    keys.cluster.heal()
    eventually(show, lambda text: "not acknowledged" not in text)


def test_key_rotate_waits_for_it(keys):
    assert "acknowledge" in keys.execute(keys.line("rotate pay --timeout 1s", "table"), 1)
    with keys.start(keys.line("rotate pay --timeout 90s", "table")) as rotate:
        assert any("acknowledge" in line for line in rotate.stderr)
        keys.cluster.heal()
        assert rotate.wait() == 0
    assert keys.material_states() == ["CURRENT", "NON_CURRENT"]


def state(name):
    return {"key": "orders", "in": ["us-east-1"], "material": 2, "material_state": name}


IMPORT = {"import": {"key": "orders", "material": 2}}
ROTATE = {"call": {"rotate": {"key": "orders"}}}
HELD = [
    {"fault": f"hold-material {EU}", "for": "10m"},
    {"region": "us-east-1", "call": IMPORT},
    {"delay": "2s", "region": EU, "call": IMPORT},
]
modes = pytest.mark.parametrize("mode", ["--simulate", "--skip-waits"])


def run(directory, steps, *flags, code, version=6):
    key = {"name": "orders", "origin": "external", "region": "us-east-1"}
    keys = [key | {"replicas": [EU], "materials": [1]}]
    scenario = {"version": version, "name": "held", "time_limit": "30m", "keys": keys}
    (directory / "held.yaml").write_text(json.dumps(scenario | {"timeline": steps}))
    command = [binary(), "scenario", "run", "held.yaml", *flags]
    finished = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=120)
    assert finished.returncode == code, finished.stdout + finished.stderr
    return finished.stdout + finished.stderr


@pytest.mark.parametrize("flags", [["--simulate"], ["--skip-waits"], []])
def test_a_scenario_holds_a_state_and_skips_time(tmp_path, flags):
    steps = [
        {"holds": state(PENDING), "for": "5m" if flags else "1s"},
        {"skip": "10m"},
        {"holds": state("PENDING_ROTATION"), "within": "1m"},
        ROTATE,
    ]
    run(tmp_path, HELD + steps, *flags, code=0)


@modes
def test_a_state_that_ends_early_fails(tmp_path, mode):
    steps = [{"holds": state(PENDING), "for": "15m"}]
    assert "It was true for only" in run(tmp_path, HELD + steps, mode, code=1)


@modes
@pytest.mark.parametrize("step", [ROTATE, {"holds": state("PENDING_ROTATION"), "within": "1m"}])
def test_a_failed_step_names_its_cause_once(tmp_path, mode, step):
    printed = run(tmp_path, [*HELD, step], mode, code=1)
    assert len([it for it in printed.splitlines() if "acknowledgement" in it]) == 1, printed


@pytest.mark.parametrize("step", [{"skip": "1s"}, {"holds": state(PENDING), "for": "1s"}])
def test_the_new_steps_need_their_version(tmp_path, step):
    assert "needs version 6" in run(tmp_path, [step], "--simulate", code=1, version=5)
