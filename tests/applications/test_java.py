"""clients/java, and AWS's SDKs for Java and generated gRPC stubs in tests/java."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest

import maven
from programs import program
from toolchains import ROOT, TIMEOUT_S, run, under_meridian_test

CLIENT = ROOT / "clients/java"
STORIES = ROOT / "tests/java"

pytestmark = pytest.mark.timeout(TIMEOUT_S)


def mvn(project: Path, *arguments: str, runner: Callable[..., str] = run) -> str:
    program("mvn")
    return runner(project, *maven.command(project, *arguments), **maven.VARIABLES)


def passed(printed: str) -> int:
    """The number of tests in Surefire's summary, none of which may have been skipped."""
    summary = re.search(r"Tests run: (\d+), Failures: 0, Errors: 0, Skipped: 0$", printed, re.M)
    assert summary, printed
    return int(summary[1])


def test_a_junit_test_gets_a_cluster():
    tests = "ClusterTest#dataOutlivesItsRegion,FaultTest#faultEndsWithItsBlock"
    assert passed(mvn(CLIENT, "test", f"-Dtest={tests}")) == 2


@pytest.mark.slow
def test_the_java_package():
    assert passed(mvn(CLIENT, "test")) > 20


@pytest.mark.slow
def test_java_gets_clean_clusters_of_meridian_test():
    tests = "-Dtest=ExtensionTest*,EnvironmentTest#childProcessGetsTestCredentials"
    assert passed(mvn(CLIENT, "test", tests, runner=under_meridian_test)) == 6


@pytest.fixture(scope="module")
def stories() -> Path:
    """tests/java, compiled against the installed package and with generated stubs."""
    mvn(CLIENT, "install", "-DskipTests")
    mvn(STORIES, "test-compile")
    return STORIES


@pytest.mark.slow
@pytest.mark.parametrize("story", ["SdkTest", "EncryptionSdkTest", "GrpcTest"])
def test_a_java_story(stories, story):
    assert passed(mvn(stories, "surefire:test", f"-Dtest={story}")) == 1


@pytest.mark.slow
def test_the_sdk_for_java_finds_the_cluster_of_meridian_test(stories):
    printed = mvn(stories, "surefire:test", "-Dtest=Application", runner=under_meridian_test)
    assert passed(printed) == 1
