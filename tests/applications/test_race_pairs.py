"""Every write, followed by every operation, from each key state and in both regions of a key.

The oracle is a cluster without lag: it is asked with and without the write, on twin keys. Where the
answers differ, a hunt must report a race, and `hide` must give the older answer. Elsewhere, it must
report none.
"""

import functools
import json
import os
import random
import re
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from api import model
from cluster import binary
from hunting import PYTEST, Project
from pair_requests import EU, READS, US, WRITES, Request
from pair_states import ABSENT, FIXTURE_FILE, GRADUAL_WRITE_MS, GRADUAL_WRITES, STATES, is_error

HERE = Path(__file__).resolve().parent
MODULE_DIRECTORIES = (HERE, HERE / "../sdk", HERE / "../support", HERE / "../../examples")
PYTHONPATH = os.pathsep.join(str(it.resolve()) for it in MODULE_DIRECTORIES)
CLUSTER = ("--profile", "instant", "--regions", f"{US},{EU}", "--nodes-per-region", "1")

# The pairs that are no race although the write changes the answer, with the evidence from AWS.
EXCEPTIONS = {
    r".*: CreateGrant in .*, then RetireGrant by new token in .*": (
        "The API reference of RetireGrant, on GrantToken: 'You can use a grant token to identify a "
        "new grant even before it has achieved eventual consistency.'"
    ),
}

QUICK = {
    "absent": ("CreateKey",),
    "Enabled": ("CreateAlias", "CreateGrant", "PutKeyPolicy", "RotateKeyOnDemand"),
    "imported-no-replica": ("ImportKeyMaterial of new material",),
}


class Pair(NamedTuple):
    """A write that changes the answer to a request."""

    state: str
    write: str
    request: str
    older_answer: str | dict
    answer: str | dict

    def __str__(self):
        return f"{self.state}: {self.write}, then {self.request}"

    def matches(self, *patterns):
        return any(re.fullmatch(it, str(self)) for it in patterns)


def prepare(directory, mode, state, given):
    """The project and the arguments that run pair_program.py."""
    project = Project.of_files(directory, {"input.json": json.dumps(given)}, PYTHONPATH=PYTHONPATH)
    return project, (*CLUSTER, "--", sys.executable, HERE / "pair_program.py", mode, state)


def output_of(directory, mode, state, given, *options):
    project, arguments = prepare(directory, mode, state, given)
    project.run([binary(), "test", *options, *arguments], code=0)
    return json.loads((directory / "output.json").read_text())


@pytest.fixture(scope="module")
def oracle(tmp_path_factory):
    """Gives the writes that a state accepts, and their pairs."""

    @functools.cache
    def ask(state, write_names):
        changes = output_of(tmp_path_factory.mktemp("oracle"), "oracle", state, write_names)
        pairs = [
            Pair(state, write, request, *answers)
            for write, changed in changes.items()
            for request, answers in changed.items()
        ]
        return list(changes), pairs

    return ask


@pytest.fixture(scope="module")
def all_pairs(oracle):
    return [pair for state in STATES for pair in oracle(state, WRITES)[1]]


def racing(pairs):
    return [it for it in pairs if not it.matches(*EXCEPTIONS)]


def is_in_fixture(call_or_finding):
    """The requests that set up a key do not wait, so they have races of their own."""
    return (call_or_finding["location"] or {}).get("file") == FIXTURE_FILE


def reported_races(directory, state, writes):
    project, arguments = prepare(directory, "races", state, writes)
    options = ("--budget", "1ms", "--only", "stale-read", "--no-skip-waits")
    result = project.hunt(*options, *arguments, code=None)
    # The program throttles its own imports, so a replica can be left without key material.
    assert all(it["id"].startswith("missing-material") for it in result["findings"])
    return {
        (it["write"]["location"]["function"], it["request"]["location"]["function"]): it
        for it in result["races"]
        if not is_in_fixture(it["request"])
    }


def answers_under_hide(directory, state, pairs):
    faults, requests = {}, {}
    for pair in pairs:
        write, request = Request.parse(pair.write), Request.parse(pair.request)
        requests.setdefault(pair.write, []).append(pair.request)
        faults[write, request.operation, request.region] = {
            "test": pair.write,
            "operation": write.operation,
            "region": write.region,
            "effect": {"hide": {"from": request.operation, "region": request.region}},
        }
    scenario = {
        "version": 6,
        "name": "hide",
        "topology": {"regions": [US, EU]},
        "test_faults": list(faults.values()),
    }
    (directory / "hide.json").write_text(json.dumps(scenario))
    return output_of(directory, "hide", state, requests, "--scenario", "hide.json")


def names_both_answers(race, pair):
    answers = [it if is_error(it) else "success" for it in (pair.older_answer, pair.answer)]
    if answers == ["success", "success"]:
        return race["stale_answer"] != race["answer"]
    return [race["stale_answer"], race["answer"]] == answers


def mismatches(directory, state, writes, pairs):
    races = reported_races(directory, state, writes)
    hidden = answers_under_hide(directory, state, pairs)
    for pair in pairs:
        race = races.pop((pair.write, pair.request), None)
        answer = hidden[pair.write][pair.request]
        if race is None:
            yield str(pair), f"no race, but {pair.older_answer} becomes {pair.answer}"
        elif not names_both_answers(race, pair):
            reported = f"{race['stale_answer']} and {race['answer']}"
            yield str(pair), f"reports {reported}, not {pair.older_answer} and {pair.answer}"
        elif answer != pair.older_answer:
            yield str(pair), f"hide gives {answer}, not {pair.older_answer}"
    for (write, request), race in races.items():
        yield f"{state}: {write}, then {request}", f"a false race, with {race['stale_answer']}"


def test_every_operation_and_key_state_is_known():
    assert {Request(it, US).operation for it in READS + WRITES} == set(model()["operations"])
    key_states = {it for state in STATES.values() for it in state.key_states}
    assert key_states == {ABSENT, *model()["shapes"]["KeyState"]["enum"]}


@pytest.mark.parametrize(
    ("state", "write_names"),
    [pytest.param(state, names, id=f"quick-{state}") for state, names in QUICK.items()]
    + [pytest.param(state, WRITES, id=state, marks=pytest.mark.slow) for state in STATES],
)
def test_a_pair_races_exactly_if_the_write_changes_the_answer(tmp_path, oracle, state, write_names):
    writes, pairs = oracle(state, write_names)
    assert racing(pairs)
    found = dict(mismatches(tmp_path, state, writes, racing(pairs)))
    assert not found, "\n".join(f"{pair}: {why}" for pair, why in found.items())


@pytest.mark.slow
def test_every_exception_is_needed(all_pairs):
    for pattern in EXCEPTIONS:
        assert any(it.matches(pattern) for it in all_pairs), pattern


@pytest.mark.slow
def test_every_operation_takes_part_in_a_race(all_pairs):
    """A malformed request would always get the same error, and so prove nothing."""
    pairs = racing(all_pairs)
    first = {Request.parse(it.write).operation for it in pairs}
    assert first == {Request(it, US).operation for it in WRITES}
    served = [it for it in pairs if not (is_error(it.older_answer) and is_error(it.answer))]
    second = {Request.parse(it.request).operation for it in served}
    assert set(model()["operations"]) - second == {"GenerateRandom"}


def test_decrypt_with_a_key_in_a_store_violates_no_guarantee(tmp_path):
    source = f"from pair_states import *; Key('Enabled-in-store').write({Request('Decrypt', US)!r})"
    project = Project(tmp_path, {"PYTHONPATH": PYTHONPATH})
    project.run([binary(), "test", *CLUSTER, "--", sys.executable, "-c", source], code=0)


SAMPLE_SIZE, SAMPLE_SEED = 50, 1

APPLICATION_HEADER = """
import time
from pair_clients import send_boto3, send_grpc
from pair_requests import Request
"""
# Only an operation that takes time without any lag gets a pause.
IMPATIENT = """
def {name}(key):
    key.write({write!r}, {send})
    time.sleep({pause_s})
    return key.ask({request!r}, {send})
"""
RETRYING = """
def {name}(key):
    key.write({write!r}, {send})
    time.sleep({pause_s})
    for attempt in range(60):
        answer = key.ask({request!r}, {send})
        if answer == {answer!r}:
            return answer
        time.sleep(min(0.25 * 2**attempt, 30))
"""
SUITE_HEADER = """
import pytest
import app
from pair_states import Key, control

@pytest.fixture
def key(request):
    yield Key(request.param)
    # Only the races are under test, not the state in which a pair leaves its key.
    control("POST", "/reset")
"""
TEST = """
@pytest.mark.parametrize("key", [{state!r}], indirect=True)
def test_{name}(key):
    assert app.{name}(key) == {answer!r}
"""


@pytest.fixture(scope="module")
def sample(all_pairs):
    """Pairs by the name of their function. A real program holds no key in a state by a fault."""
    pairs = [it for it in racing(all_pairs) if not STATES[it.state].hold]
    chosen = random.Random(SAMPLE_SEED).sample(pairs, SAMPLE_SIZE)
    return {f"pair_{number}": pair for number, pair in enumerate(chosen)}


def hunt_sample(directory, sample, template, client, code):
    files = {"app.py": APPLICATION_HEADER, "test_app.py": SUITE_HEADER}
    for name, pair in sample.items():
        write = Request.parse(pair.write)
        files["app.py"] += template.format(
            name=name,
            write=write,
            request=Request.parse(pair.request),
            answer=pair.answer,
            send=f"send_{client}",
            pause_s=GRADUAL_WRITE_MS / 1000 if write.operation in GRADUAL_WRITES else 0,
        )
        files["test_app.py"] += TEST.format(name=name, state=pair.state, answer=pair.answer)
    # Each finding takes runs of its own, so the start of pytest dominates.
    variables = {"PYTHONPATH": PYTHONPATH, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    project = Project.of_files(directory, files, **variables)
    options = ("--only", "stale-read,replication-lag", "--jobs", "2", *CLUSTER)
    return project.hunt(*options, "--", *PYTEST, "--tb=short", code=code)


def missing_from(races, sample):
    """The pairs whose write and request none of these races names."""

    def call(side):
        return side["operation"], side["region"]

    races = [it for it in races if not is_in_fixture(it["request"])]
    named = {(it["test"], call(it["write"]), call(it["request"])) for it in races}
    missing = []
    for name, pair in sample.items():
        requests = Request.parse(pair.write), Request.parse(pair.request)
        test = f"test_app.py::test_{name}[{pair.state}]"
        if (test, *((it.operation, it.region) for it in requests)) not in named:
            missing.append(f"{name} ({pair})")
    return missing


@pytest.mark.slow
@pytest.mark.parametrize("client", ["boto3", "grpc"])
def test_a_hunt_finds_every_sampled_pair(tmp_path, sample, client):
    hunt = hunt_sample(tmp_path, sample, IMPATIENT, client, code=1)
    races = [it["race"] for it in hunt["findings"] + hunt["warnings"] if it.get("race")]
    assert missing_from(races, sample) == [], hunt["printed"]


@pytest.mark.slow
@pytest.mark.parametrize("client", ["boto3", "grpc"])
def test_a_hunt_accuses_no_retrying_twin(tmp_path, sample, client):
    hunt = hunt_sample(tmp_path, sample, RETRYING, client, code=None)
    warnings = [it for it in hunt["warnings"] if not is_in_fixture(it)]
    rules = {it["id"].rpartition("-")[0] for it in hunt["findings"] + warnings}
    # Some pairs leave a replica without key material, which is a finding without any fault.
    assert rules <= {"missing-material"}, hunt["printed"]
    assert hunt["unconfirmed"] == []
    assert missing_from([it for it in hunt["races"] if it["tested"]], sample) == []
