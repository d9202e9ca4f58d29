"""`meridian hunt` on test suites: call sites, findings, outputs, and tests that are unreliable."""

import json
import re
import sys
import xml.etree.ElementTree as ElementTree

import pytest

from hunting import MISTAKES, PYTEST, Project, mistakes_in
from programs import program


@pytest.fixture
def vault(tmp_path):
    return Project.copy("python", tmp_path, TESTS="120")


def line_of(project, location):
    return (project.directory / location["file"]).read_text().splitlines()[location["line"] - 1]


def test_a_finding_names_its_test_and_line_in_every_output_and_repeats(vault):
    outputs = ("--junit", "hunt.xml", "--sarif", "hunt.sarif", "--summary", "hunt.md")
    command = ("--", *PYTEST, "tests/test_records.py", "-k", "health and 0")
    hunt = vault.hunt("--only", "regions-down", *outputs, *command, code=1)
    [finding] = hunt["findings"]
    assert finding["name"].startswith("us-east-1 goes down at")
    assert finding["test"].startswith("tests/test_records.py::test_a_record_is_sealed_after")
    assert "primary.decrypt" in line_of(vault, finding["location"])
    assert "ServiceUnavailable" in finding["failure"]
    assert "1 failed" in (vault.directory / finding["output"]).read_text()
    assert "1 failed" in vault.repeat(finding).stdout

    place = "{file}:{line}".format(**finding["location"])
    assert f"{place}: Decrypt in us-east-1 got ServiceUnavailable" in hunt["printed"]
    [failure] = ElementTree.parse(vault.directory / "hunt.xml").findall("testcase/failure")
    assert place in failure.get("message")
    [run] = json.loads((vault.directory / "hunt.sarif").read_text())["runs"]
    [error] = [it for it in run["results"] if it["level"] == "error"]
    region = error["locations"][0]["physicalLocation"]["region"]
    assert region["startLine"] == finding["location"]["line"]
    assert f"| Decrypt at {place} | **fails** |" in (vault.directory / "hunt.md").read_text()


@pytest.mark.slow
@pytest.mark.parametrize("workers", [(), ("-n", "2")], ids=["serial", "xdist"])
def test_every_mistake_is_one_finding_that_repeats(vault, workers):
    hunt = vault.hunt("--require-complete", "--", *PYTEST, *workers, code=1)
    assert mistakes_in(hunt["findings"]) == MISTAKES
    assert len(hunt["findings"]) == len(MISTAKES)
    assert hunt["complete"], hunt["not_tried"]
    for finding in hunt["findings"]:
        vault.repeat(finding)


@pytest.mark.slow
def test_the_repaired_twin_has_only_warnings(vault):
    vault.variables["REPAIRED"] = "1"
    hunt = vault.hunt("--require-complete", "--", *PYTEST, code=0)
    assert hunt["survives"], hunt["printed"]
    rules = {it["id"].rpartition("-")[0]: it for it in hunt["warnings"]}
    assert set(rules) == {"gives-up", "key-left-over", "not-idempotent", "stale-read"}
    assert rules["stale-read"]["kind"] == "rare-staleness"
    assert rules["not-idempotent"]["fixture"] == "records"
    vault.repeat(rules["gives-up"])
    vault.repeat(rules["key-left-over"], code=4)
    vault.hunt("--only", "lost-answers", "--fail-on", "warning", "--", *PYTEST, code=1)


@pytest.mark.slow
def test_a_baseline_accepts_findings_after_their_lines_have_moved(vault):
    def hunt(only, *options, code):
        arguments = ("--only", only, "--baseline", "accepted.txt", *options)
        return vault.hunt(*arguments, "--", *PYTEST, "tests/test_tenants.py", code=code)

    assert "--update-baseline" in hunt("late-reads", code=2)["printed"]
    [accepted] = hunt("late-reads", "--update-baseline", code=0)["findings"]
    source = vault.directory / "vault/tenants.py"
    source.write_text("\n\n" + source.read_text())
    [moved] = hunt("late-reads", code=0)["findings"]
    assert (moved["id"], moved["accepted"]) == (accepted["id"], True)
    assert moved["location"]["line"] == accepted["location"]["line"] + 2
    both = hunt("late-reads,slow-regions", code=1)["findings"]
    assert sorted(it["accepted"] for it in both) == [False, True]


@pytest.mark.slow
def test_an_unfinished_hunt_says_so(vault):
    hunt = vault.hunt("--budget", "1ms", "--", *PYTEST, code=0)
    assert (hunt["survives"], hunt["status"]) == (False, "incomplete")
    assert "survives" not in hunt["printed"]
    assert re.search(r"0 of \d+ faults .* regions-down, .*\(the budget ran out\)", hunt["summary"])
    vault.hunt("--budget", "1ms", "--require-complete", "--", *PYTEST, code=5)


def test_an_unfinished_hunt_prints_the_command_that_completes_it(tmp_path):
    project = Project.of_files(tmp_path, {"app.py": PRELUDE + "kms.list_keys()"})
    command = ("--only", "refused-calls", "--", sys.executable, "app.py")
    printed = project.hunt("--budget", "1ms", *command, code=0)["printed"]
    assert "plan: 1 fault in about" in printed
    summary, line = printed[printed.index("not checked") :].split("to complete it: ")
    assert "the hunt is incomplete: 0 of 1 fault" in summary
    assert max(map(len, summary.splitlines())) <= 100
    assert "survives" in project.run(line, 0, shell=True).stderr


def test_a_runner_without_a_plugin_is_a_gap(tmp_path):
    tests = "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): kms.list_keys()"
    project = Project.of_files(tmp_path, {"test_app.py": PRELUDE + tests})
    hunt = project.hunt("--only", "refused-calls", "--", sys.executable, "-m", "unittest", code=0)
    assert hunt["complete"] and "unittest has no plugin" in hunt["gaps"][0]["what"]
    assert "unittest has no plugin" in hunt["notes"][0]


PRELUDE = """
import pathlib, boto3
kms = boto3.client("kms")

def runs():
    file = pathlib.Path("runs")
    file.write_text(file.read_text() + "x" if file.exists() else "x")
    return len(file.read_text())
"""


def hunt_tests(directory, tests, *options, code):
    project = Project.of_files(directory, {"test_app.py": PRELUDE + tests})
    return project.hunt(*options, "--", *PYTEST, code=code)


@pytest.mark.slow
def test_a_flaky_test_is_named_and_is_no_finding(tmp_path):
    tests = "def test_flaky():\n    kms.list_keys()\n    assert runs() % 2 == 1\n"
    hunt = hunt_tests(tmp_path, tests, "--only", "refused-calls,lasting-refusals", code=0)
    assert hunt["findings"] == []
    assert not hunt["complete"]
    assert "test_flaky is flaky" in hunt["notes"][0]


@pytest.mark.slow
def test_state_outside_kms_is_named_and_can_be_reset(tmp_path):
    tests = "def test_first_run():\n    kms.list_keys()\n    assert runs() == 1\n"
    hunt = hunt_tests(tmp_path, tests, "--only", "refused-calls", code=0)
    [note] = hunt["notes"]
    assert "test_first_run" in note and "state outside KMS" in note and "--before-each" in note
    assert (hunt["findings"], hunt["survives"]) == ([], False)
    reset = ("--only", "refused-calls", "--before-each", "rm -f runs")
    assert hunt_tests(tmp_path, tests, *reset, code=0)["survives"]


@pytest.mark.slow
def test_a_test_that_needs_an_earlier_one_is_hunted_with_it(tmp_path):
    tests = """
keys = []
def test_create():
    keys.append(kms.create_key()["KeyMetadata"]["KeyId"])
def test_alias():
    kms.create_alias(AliasName="alias/a", TargetKeyId=keys[0])
    kms.encrypt(KeyId="alias/a", Plaintext=b"1")
"""
    hunt = hunt_tests(tmp_path, tests, "--only", "late-reads", code=1)
    [finding] = hunt["findings"]
    assert finding["request"] == "Encrypt in us-east-1 got NotFoundException"
    assert "passes only with other tests" in hunt["notes"][0]


@pytest.mark.slow
@pytest.mark.parametrize(
    "suite, command, test",
    [
        ("go", ("go", "test", "-run", "Test/first", "./..."), ".::TestSeal"),
        ("rust", ("cargo", "test", "--quiet", "--target-dir", "target"), "orders::tests::seals"),
    ],
)
def test_a_compiled_suite_is_hunted_by_test(tmp_path, suite, command, test):
    project = Project.copy(suite, tmp_path)
    program(command[0])
    hunt = project.hunt("--only", "late-reads", "--", *command, code=1)
    assert hunt["tests"] == 2
    assert {it["test"] for it in hunt["findings"]} == {test}
    assert "NotFoundException" in hunt["findings"][0]["failure"]
    repeated = project.repeat(hunt["findings"][0], code=101 if suite == "rust" else 1)
    assert "excluded" not in repeated.stdout
