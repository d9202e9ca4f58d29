"""The events that the plugin for JUnit writes when Maven or Gradle runs suites/java."""

import json
import re
import shutil
from pathlib import Path

import pytest

import install
import maven
from hunting import Project
from programs import program
from toolchains import ROOT, TIMEOUT_S, run, under_meridian_test

pytestmark = [pytest.mark.slow, pytest.mark.timeout(TIMEOUT_S)]

ORDERS = "com.example.OrdersTest"
OUTCOMES = "com.example.Outcomes"


@pytest.fixture(scope="module")
def folder(tmp_path_factory) -> Path:
    """Holds the built plugin and a copy of the project."""
    program("mvn")
    folder = tmp_path_factory.mktemp("java").resolve()
    shutil.copytree(ROOT / "crates/meridian-harness/plugins/java", folder / "plugin")
    run(folder, "sh", folder / "plugin/build.sh")
    project = ROOT / "tests/applications/suites/java"
    shutil.copytree(project, folder / "project", ignore=shutil.ignore_patterns("target"))
    return folder


def events_of(folder: Path, *options: str, **variables: str) -> list[dict]:
    """The events of `mvn test`, which has to succeed."""
    events = folder / "events"
    events.write_text("")
    class_path = f"-Dmaven.test.additionalClasspath={folder / 'plugin/classes'}"
    under_meridian_test(
        folder / "project",
        *maven.command(folder / "project", "test", *options),
        MAVEN_OPTS=f"{maven.JVM_OPTIONS} {class_path}",
        MERIDIAN_TEST_EVENTS=str(events),
        AWS_EC2_METADATA_DISABLED="true",
        **variables,
    )
    return [json.loads(line) for line in events.read_bytes().splitlines()]


def calls_of(events: list[dict]) -> dict[str, list[tuple[dict, list[dict]]]]:
    """The last `enter` event and the stack of each call, by test. Only one test may be running."""
    calls = {}
    entered = None
    for event in events:
        assert event["test"] == entered["test"] if entered else event["event"] == "enter", event
        if event["event"] == "call":
            assert re.fullmatch(r"[0-9a-f-]{36}", event["invocation"])
            calls.setdefault(event["test"], []).append((entered, event["stack"]))
        else:
            entered = event if event["event"] == "enter" else None
    assert entered is None
    return calls


def ends_of(events: list[dict]) -> dict[str, dict]:
    return {it["test"]: it for it in events if it["event"] == "end"}


def frame(file: Path, code: str, function: str, in_test: bool) -> dict:
    [line] = [n for n, text in enumerate(file.read_text().splitlines(), 1) if code in text]
    return {"file": str(file), "line": line, "function": function, "in_test": in_test}


def test_the_plugin_reports_calls_and_outcomes(folder):
    events = events_of(folder, "-Dtest=OrdersTest,Outcomes*", "-Dmaven.test.failure.ignore")

    calls = calls_of(events)
    source = folder / "project/src/main/java/com/example/Orders.java"
    test = folder / "project/src/test/java/com/example/OrdersTest.java"
    _, (entered, stack), _ = calls[f"{ORDERS}::addsCustomer"]
    assert (entered["phase"], entered["shared"]) == ("body", False)
    assert stack == [
        frame(source, "keyId(alias)", "Orders.addCustomer", in_test=False),
        frame(test, "orders.addCustomer", "OrdersTest.addsCustomer", in_test=True),
    ]
    assert len(calls[f"{ORDERS}::decryptsOrder"]) == 4
    assert [(it["phase"], it["fixture"], it["shared"]) for it, _ in calls[ORDERS]] == [
        ("setup", "createKey", True),
        ("teardown", "deleteKey", True),
    ]
    [(entered, _)] = calls[f"{OUTCOMES}$BrokenBeforeEach::neverRuns"]
    assert (entered["phase"], entered["fixture"], entered["shared"]) == ("setup", "findKey", False)
    [(_, [caller])] = calls[f"{OUTCOMES}::callsAsynchronously"]
    assert caller["function"] == "Outcomes.callsAsynchronously"

    ends = ends_of(events)
    assert {test: (it["outcome"], it.get("phase")) for test, it in ends.items()} == {
        ORDERS: ("passed", None),
        f"{ORDERS}::addsCustomer": ("passed", None),
        f"{ORDERS}::decryptsOrder": ("passed", None),
        f"{ORDERS}::equalOrdersLookDifferent": ("passed", None),
        OUTCOMES: ("passed", None),
        f"{OUTCOMES}::callsAsynchronously": ("passed", None),
        f"{OUTCOMES}::failsOnce": ("failed", "body"),
        f"{OUTCOMES}::hangs": ("failed", "body"),
        f"{OUTCOMES}::overloaded()": ("skipped", None),
        f"{OUTCOMES}::overloaded(org.junit.jupiter.api.TestInfo)": ("skipped", None),
        f"{OUTCOMES}::throwsOwnTimeout": ("failed", "body"),
        f"{OUTCOMES}::wrapsAwsError": ("failed", "body"),
        f"{OUTCOMES}$BrokenBeforeAll": ("failed", "setup"),
        f"{OUTCOMES}$BrokenBeforeEach": ("passed", None),
        f"{OUTCOMES}$BrokenBeforeEach::neverRuns": ("failed", "setup"),
    }
    assert [test for test, it in ends.items() if it.get("timed_out")] == [f"{OUTCOMES}::hangs"]
    categories = {"failsOnce": "assertion", "hangs": "deadline", "wrapsAwsError": "error"}
    assert {it: ends[f"{OUTCOMES}::{it}"]["category"] for it in categories} == categories
    wrapped = ends[f"{OUTCOMES}::wrapsAwsError"]
    assert wrapped["message"].startswith('IllegalStateException: no "key" éé')
    assert len(wrapped["details"]) <= 8000
    outer, cause = wrapped["details"].split("\nCaused by: ")
    assert outer.startswith('java.lang.IllegalStateException: no "key"\néé')
    assert re.search(r"Request ID: [0-9a-f-]{36}.*Error Code: NotFoundException", cause)


def test_only_selected_tests_run_in_parallel_forks(folder):
    selected = [ORDERS, f"{OUTCOMES}::overloaded(org.junit.jupiter.api.TestInfo)"]
    selection = folder / "selection"
    selection.write_text("".join(f"{it}\n" for it in selected))

    options = ["-Dtest=OrdersTest,Outcomes*", "-DforkCount=2"]
    events = events_of(folder, *options, MERIDIAN_TEST_SELECTION=str(selection))

    methods = ["addsCustomer", "decryptsOrder", "equalOrdersLookDifferent"]
    assert set(ends_of(events)) == {OUTCOMES, *selected, *(f"{ORDERS}::{it}" for it in methods)}


def test_a_hunt_names_the_test_and_the_line(tmp_path):
    program("mvn")
    project = Project.copy("java", tmp_path, **maven.VARIABLES)
    command = maven.command(project.directory, "test")
    hunt = project.hunt("--only", "late-reads", "--", *command, code=1)
    [finding] = hunt["findings"]
    assert finding["test"] == "com.example.OrdersTest::addsCustomer"
    assert finding["location"]["file"].endswith("Orders.java")
    project.repeat(finding)


def test_gradle_reruns_its_tests_with_the_plugin(tmp_path, folder):
    gradle = program("gradle")
    # Maven downloads the dependencies.
    events_of(folder)
    variables = {"GRADLE_USER_HOME": str(tmp_path / "home"), "GRADLE_OPTS": maven.JVM_OPTIONS}
    project = Project.copy("java", tmp_path, **variables)
    (project.directory / "pom.xml").unlink()
    options = ["--offline", "--no-daemon", "--build-cache", "--configuration-cache"]
    options += [f"-Prepository={install.TARGET / 'maven'}"]
    options += [f"-Dorg.gradle.jvmargs={maven.JVM_OPTIONS}"]
    command = [gradle, *options, "test", "--tests", "OrdersTest"]
    [finding] = project.hunt("--only", "late-reads", "--", *command, code=1)["findings"]
    assert finding["test"] == f"{ORDERS}::addsCustomer"
    assert finding["location"]["file"] == "src/main/java/com/example/Orders.java"
    repeated = project.repeat(finding)
    assert "NotFoundException: Alias" in repeated.stdout
    assert "1 test completed, 1 failed" in repeated.stderr


def test_a_data_key_is_a_gap_of_the_kind_caches(tmp_path):
    program("mvn")
    project = Project.copy("java", tmp_path, **maven.VARIABLES)
    command = maven.command(project.directory, "test")
    hunt = project.hunt("--only", "caches", "--", *command, code=None)
    [gap] = [it["what"] for it in hunt["gaps"] if "`caches`" in it["what"]]
    assert gap.endswith("because the plugin for Java cannot move the clock")
