"""The examples pass a complete hunt, and fail it without a wait, a retry or a paginator."""

import json
import sys
from dataclasses import dataclass
from itertools import cycle
from pathlib import Path

import pytest

from cluster import binary
from hunting import Project

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = {it: (ROOT / f"examples/rotate_{it}.py").read_text() for it in ("boto3", "grpc")}
GUIDE = (ROOT / "docs/guide/resilient-clients.md").read_text()
PROGRAMS = EXAMPLES | {"guide": GUIDE.split("```python")[1].split("```")[0]}

# Lines of main(). A hunt is much faster if the program returns after the step that it is about.
CREATE = "key = keys.create()"
REPLICATE = "keys.replicate(key)"
FIRST_IMPORT = 'print(f"created {key}")'
ROTATE_UNCHECKED = 'print(f"rotated to {material_id}")'
ROTATE = "keys.rotate(key, material_id)"

# A hunt finds a wrong result only if something asserts it, and main() does not.
ROTATION_CHECKS = {
    "boto3": """assert {material_id} == {
        keys.call(it, "generate_data_key", KeyId=key, NumberOfBytes=1)["KeyMaterialId"]
        for it in REGIONS}""",
    "grpc": """assert {material_id} == {
        keys.call(it, "GenerateDataKey", key_id=key, number_of_bytes=1).key_material_id
        for it in REGIONS}""",
}


def fault(operation, effect, lasting=None, **fields):
    duration = {"for": lasting} if lasting else {}
    return {"region": "us-east-1", "operation": operation, "effect": effect} | duration | fields


def replace_once(source, old, new):
    assert source.count(old) == 1, old
    return source.replace(old, new)


@dataclass
class Removal:
    name: str
    # The code and its replacement: one pair for both examples, or a pair by example.
    edit: tuple[str, str] | dict[str, tuple[str, str]]
    # The kinds of faults to hunt with, or the test faults of a scenario.
    faults: str | list[dict]
    # The rule of the finding, or a part of the scenario's output.
    expected: str | None = None
    last_step: str | None = None
    # Removes code that would make up for the first edit.
    second_edit: tuple[str, str] | None = None

    def sources(self, default):
        """The name of each example, and its source before and after the removal."""
        edits = self.edit if isinstance(self.edit, dict) else {default: self.edit}
        for example, edit in edits.items():
            source = EXAMPLES[example]
            if self.last_step:
                check = ROTATION_CHECKS[example] if self.last_step == ROTATE else "pass"
                source = replace_once(source, self.last_step, f"{self.last_step}; {check}; return")
            edited = replace_once(source, *edit)
            if self.second_edit:
                edited = replace_once(edited, *self.second_edit)
            yield example, source, edited


IMPORT_RETRY = ('("IncorrectKeyMaterialException", *NOT_YET)', "NOT_YET")
MATERIAL_ID_WAIT = {
    "boto3": ("self.material_state(region, key, material_id) is None", "False"),
    "grpc": (
        "self.wait(region, key, lambda it: material_state(it, material_id) is not None)",
        "pass",
    ),
}

HARMFUL = [
    Removal(
        "retry of CreateKey",
        ("return found\n                next(backoff)", "return found\n                raise"),
        "refused-calls",
        "no-retries",
        CREATE,
    ),
    Removal(
        "search for the key",
        ("self.find(description)", "None"),
        "lost-answers",
        "key-left-over",
        CREATE,
    ),
    Removal(
        "repeated search", ("range(SEARCHES)", "range(1)"), "second-faults", "key-left-over", CREATE
    ),
    Removal(
        "paginator",
        {"boto3": ('not page["Truncated"]', "True"), "grpc": ("not page.truncated", "True")},
        "second-faults",
        "key-left-over",
        CREATE,
    ),
    Removal(
        "retry of stale reads",
        (" and error_code(error) not in retry_on", ""),
        "late-reads",
        "stale-read",
        REPLICATE,
    ),
    Removal(
        "retry of transient errors",
        ("not is_transient(error) and ", ""),
        "regions-down",
        "gives-up",
        FIRST_IMPORT,
    ),
    Removal(
        "repeated replica",
        ('"AlreadyExistsException"', "None"),
        "lost-answers",
        "not-idempotent",
        REPLICATE,
    ),
    Removal(
        "repeated import",
        ('!= "IncorrectKeyMaterialException"', "is not None"),
        "lost-answers",
        "not-idempotent",
        REPLICATE,
    ),
    Removal("retry of an import", IMPORT_RETRY, "late-reads", "stale-read", ROTATE_UNCHECKED),
    Removal(
        "wait for the material ID and retry",
        MATERIAL_ID_WAIT,
        "slow-regions",
        "replication-lag",
        ROTATE,
        second_edit=IMPORT_RETRY,
    ),
    Removal(
        "wait for the key to exist",
        {"grpc": (", wait_for_key=True", "")},
        "slow-regions",
        "replication-lag",
        FIRST_IMPORT,
    ),
    # A retry succeeds during the rotation, so the lost response must also be late.
    Removal(
        "repeated rotation",
        ('("ConflictException", *NOT_YET)', "()"),
        "second-faults",
        "not-idempotent",
        ROTATE_UNCHECKED,
    ),
    # Without any wait, the check fails even without faults. A rotation takes 2 s.
    Removal(
        "wait for the rotation",
        ("for region in self.regions:", "time.sleep(4)\n        for region in ():"),
        "slow-regions",
        "replication-lag",
        ROTATE,
    ),
    Removal("retry of Decrypt", ('"InvalidCiphertextException", ', ""), "late-reads", "stale-read"),
    Removal(
        "retry of Decrypt for a missing key",
        dict.fromkeys(EXAMPLES, ('"AccessDeniedException", *NOT_YET', "*NOT_YET")),
        "late-reads",
        "stale-read",
    ),
]

# These do harm under faults that a hunt does not try.
NOT_FOUND = [
    # A hunt hides a change from three reads, however fast they come.
    Removal(
        "sleep between searches",
        ("time.sleep(0.5)", "pass"),
        [
            fault("CreateKey", "lose", adds={"keys": 1}),
            fault("CreateKey", {"stale": "WHOLE"}, "6s"),
        ],
        "the number was 2",
        CREATE,
    ),
    # A hunt breaks open streams, but refuses none.
    Removal(
        "reopening of a stream",
        {
            "grpc": (
                "stream.cancel()\n            next(backoff)",
                "stream.cancel()\n            raise EOFError",
            )
        },
        [
            fault(
                "ReplicateKey",
                {
                    "fault": {
                        "calls": {"region": "eu-west-1"},
                        "first": 1,
                        "refuse": {"code": "ServiceUnavailable"},
                    }
                },
            )
        ],
        "EOFError",
        REPLICATE,
    ),
]

HARMLESS = [
    # The loops end at a deadline, not after a number of attempts, so this only adds requests.
    Removal(
        "backoff",
        ("time.sleep(random.uniform(delay_s / 2, delay_s))", "pass"),
        "late-reads",
        last_step=REPLICATE,
    ),
    # The next step waits for the material's ID in the replica, and retries an invalid state.
    Removal(
        "wait for the replica",
        {
            "boto3": ('self.describe(region, key)["KeyState"] == "Creating"', "False"),
            "grpc": ('self.wait(region, key, lambda it: it.key_state != "Creating")', "pass"),
        },
        "slow-regions",
        last_step=FIRST_IMPORT,
    ),
    # KMS rejects a rotation that is too early, and rotate() tries again.
    Removal(
        "wait for acknowledgements",
        {
            "boto3": ('state == "PENDING_ROTATION" and ', ""),
            "grpc": (
                'material_state(key_set, material_id) in ("PENDING_ROTATION", "CURRENT")',
                "True",
            ),
        },
        "slow-regions",
        last_step=ROTATE,
    ),
    # call() retries the same errors.
    Removal(
        "retries of the client library",
        {"boto3": ("attempts=3", "attempts=1"), "grpc": ("json.dumps(SERVICE_CONFIG)", '"{}"')},
        "refused-calls,lost-answers",
    ),
    # The import is retried until the replica knows the ID.
    Removal(
        "wait for the material ID",
        MATERIAL_ID_WAIT,
        "slow-regions",
        last_step=ROTATE_UNCHECKED,
    ),
]


def each(removals):
    # Code that both examples share is removed from one of them, in turn.
    cases = [
        pytest.param(it, original, source, id=f"{example}-{it.name.replace(' ', '_')}")
        for it, default in zip(removals, cycle(("grpc", "boto3")))
        for example, original, source in it.sources(default)
    ]
    return pytest.mark.parametrize(("removal", "original", "source"), cases)


def project(directory, source):
    files = {"app.py": source, "wrapping.py": (ROOT / "examples/wrapping.py").read_text()}
    (directory / "examples").mkdir(parents=True)
    (directory / "proto").symlink_to(ROOT / "proto")
    return Project.of_files(directory / "examples", files)


def hunt(directory, source, *options, code):
    # The programs mostly wait.
    command = ("--jobs=8", "--", sys.executable, "app.py")
    return project(directory, source).hunt(*options, *command, code=code)


def run_scenario(directory, source, faults, code):
    app = project(directory, source)
    scenario = directory / "scenario.yaml"
    scenario.write_text(json.dumps({"version": 4, "name": "example", "test_faults": faults}))
    finished = app.run(
        [binary(), "test", "--scenario", scenario, "--", sys.executable, "app.py"], code
    )
    return finished.stdout + finished.stderr


@pytest.mark.parametrize("name", PROGRAMS)
def test_an_example_survives(tmp_path, name):
    result = hunt(tmp_path, PROGRAMS[name], code=0)
    assert result["survives"], result["printed"]


@pytest.mark.parametrize("name", PROGRAMS)
def test_an_example_survives_every_race(tmp_path, name):
    options = ("--only=stale-read,replication-lag", "--fail-on=warning")
    result = hunt(tmp_path, PROGRAMS[name], *options, code=0)
    assert result["survives"] and result["races"] and not result["gaps"], result["printed"]


@each(HARMFUL)
def test_a_harmful_removal_is_found(tmp_path, removal, original, source):
    result = hunt(tmp_path, source, "--only", removal.faults, "--fail-on=warning", code=1)
    found = result["findings"] + result["warnings"]
    assert any(it["id"].startswith(removal.expected) for it in found), result["printed"]


@each(HARMLESS)
def test_a_harmless_removal_survives(tmp_path, removal, original, source):
    result = hunt(tmp_path, source, "--only", removal.faults, "--fail-on=warning", code=0)
    assert result["survives"], result["printed"]


@each(NOT_FOUND)
def test_a_removal_fails_its_scenario(tmp_path, removal, original, source):
    run_scenario(tmp_path / "before", original, removal.faults, code=0)
    output = run_scenario(tmp_path / "after", source, removal.faults, code=None)
    assert "your application fails" in output and removal.expected in output, output


@pytest.mark.parametrize("code", ["AccessDeniedException", "NotFoundException"])
@pytest.mark.parametrize("name", EXAMPLES)
def test_the_search_skips_an_unreadable_key(tmp_path, name, code):
    source = replace_once(EXAMPLES[name], CREATE, f"{CREATE}; return")
    faults = [
        fault("CreateKey", "lose", adds={"keys": 1}),
        fault("DescribeKey", {"refuse": {"code": code, "attempts": 1}}),
    ]
    # Retrying a key that is gone would never end.
    assert "retrying" not in run_scenario(tmp_path, source, faults, code=0)
