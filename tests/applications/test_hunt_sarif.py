"""The SARIF file of a hunt, as GitHub's code scanning reads it."""

import json
import sys
from urllib.parse import unquote

import pytest

from hunting import Project
from programs import program

APPLICATION = """import boto3

def test_key():
    kms = boto3.client("kms")
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.describe_key(KeyId=key)
"""


def sarif_of(project, *arguments, code=1):
    project.hunt("--only", "late-reads", "--sarif", "hunt.sarif", *arguments, code=code)
    return json.loads((project.directory / "hunt.sarif").read_text())


def track(project, root):
    project.run(["git", "init", root], 0)
    project.run(["git", "add", "."], 0)


def alerts(sarif, root):
    """The file of each alert, and the text of its line."""
    for result in sarif["runs"][0]["results"]:
        location = result["locations"][0]["physicalLocation"]
        file = unquote(location["artifactLocation"]["uri"])
        lines = (root / file).read_text().splitlines()
        yield file, lines[location["region"]["startLine"] - 1].strip()


@pytest.mark.slow
def test_paths_start_at_the_repository_and_accepted_findings_are_left_out(tmp_path):
    (tmp_path / "my service").mkdir()
    project = Project.of_files(tmp_path / "my service", {"test_app.py": APPLICATION})
    track(project, tmp_path)
    command = ("--", sys.executable, "-m", "pytest")
    sarif = sarif_of(project, *command)
    expected = ("my service/test_app.py", "kms.describe_key(KeyId=key)")
    assert set(alerts(sarif, tmp_path)) == {expected}
    assert sarif["$schema"].endswith("sarif-2.1.0.json")
    [run] = sarif["runs"]
    described = {it["id"] for it in run["tool"]["driver"]["rules"] if it["fullDescription"]["text"]}
    assert described == {it["ruleId"] for it in run["results"]}

    ids = [it["partialFingerprints"]["meridianFinding/v2"] for it in run["results"]]
    (project.directory / "accepted.txt").write_text("\n".join(ids))
    sarif = sarif_of(project, "--baseline", "accepted.txt", *command, code=0)
    assert sarif["runs"][0]["results"] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("suite", "command", "file", "line"),
    [
        ("go", "go test -run Test/first .", "orders_test.go", "func TestSeal(t *testing.T) {"),
        ("rust", "cargo test --target-dir target", "src/lib.rs", "fn seals() {"),
    ],
)
def test_an_alert_without_a_call_site_points_to_its_test(tmp_path, suite, command, file, line):
    program(command.split()[0])
    project = Project.copy(suite, tmp_path)
    track(project, tmp_path)
    sarif = sarif_of(project, "--", *command.split())
    assert set(alerts(sarif, tmp_path)) == {(f"{suite}/{file}", line)}
