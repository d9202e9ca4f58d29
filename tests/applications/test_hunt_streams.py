"""A hunt finds the mistakes that a client can make with WatchKeySet."""

import sys
from pathlib import Path

import pytest

from hunting import Project
from programs import node_modules
from toolchains import ROOT, rust_example

CORRECT = (Path(__file__).with_name("waits") / "rotate.cjs").read_text()
ROTATE = 'await call(US, "RotateKeyOnDemand", { keyId });'
MISTAKES = {
    "no-reconnect": ("if (error.code !== grpc.status.UNAVAILABLE) throw", "throw"),
    "no-deadline": ("{ deadline: Date.now() + timeoutSeconds * 1000 }", "{}"),
    "missed-state": (ROTATE, f"{ROTATE} await wait(US, keyId, (it) => it.rotation);"),
}
STREAMS = ("--only=streams", "--jobs=2")
slow = pytest.mark.slow


def hunt(directory, source, *options, timeout_s="900", code=0):
    project = Project.of_files(directory, {"app.cjs": source}, NODE_PATH=str(node_modules()))
    command = ("--", "node", "app.cjs", str(ROOT / "proto"), timeout_s)
    return project, project.hunt(*options, *command, code=code)


@pytest.mark.parametrize(
    "rule", [pytest.param(it, marks=() if it == "no-reconnect" else slow) for it in MISTAKES]
)
def test_a_mistake_is_a_warning_with_its_line(tmp_path, rule):
    source = CORRECT.replace(*MISTAKES[rule])
    project, result = hunt(tmp_path, source, *STREAMS)
    assert [it["id"].rpartition("-")[0] for it in result["warnings"]] == [rule], result["printed"]
    [warning] = result["warnings"]
    assert "keySets.WatchKeySet(" in source.splitlines()[warning["location"]["line"] - 1]
    assert warning["wait"]["operation"] == "WatchKeySet"
    if rule == "no-reconnect":
        # The others wait until the time limit.
        project.repeat(warning)


@slow
def test_a_short_deadline_is_reported_with_its_wait(tmp_path):
    options = ("--only=replication-lag", "--fail-on=warning")
    _, result = hunt(tmp_path, CORRECT, *options, timeout_s="30", code=1)
    assert "waited 30" in result["printed"] and "On AWS this can take" in result["printed"]


@slow
def test_a_correct_client_survives(tmp_path):
    _, result = hunt(tmp_path, CORRECT, *STREAMS, "--fail-on=warning")
    assert result["survives"], result["printed"]


@slow
@pytest.mark.parametrize("example", ["python", "rust", "guide"])
def test_no_example_is_accused(tmp_path, example):
    guide = (ROOT / "docs/guide/grpc.md").read_text().split("```python")[1].split("```")[0]
    project = Project.of_files(tmp_path, {"example.py": guide})
    (tmp_path / "proto").symlink_to(ROOT / "proto")
    arguments = {
        "python": (*STREAMS, "--", sys.executable, ROOT / "examples/rotate_grpc.py"),
        "rust": ("--jobs=8", "--", rust_example("rotate_tonic")),
        "guide": (*STREAMS, "--", sys.executable, "example.py"),
    }
    result = project.hunt("--fail-on=warning", *arguments[example], code=0)
    assert result["survives"], result["printed"]
