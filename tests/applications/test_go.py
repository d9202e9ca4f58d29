"""clients/go, and the AWS SDK for Go and generated gRPC stubs in tests/go."""

from pathlib import Path

import pytest

from programs import program
from toolchains import ROOT, TIMEOUT_S, go_stories_with_stubs, run, under_meridian_test

CLIENT = ROOT / "clients/go"
STORIES = ROOT / "tests/go"
STORY = "TestImportCutHealRotateAndDecryptEverywhere"

pytestmark = pytest.mark.timeout(TIMEOUT_S)


def go_test(*arguments: str) -> list[str]:
    # tests/lint runs go vet.
    return [program("go"), "test", "-count=1", "-vet=off", "-v", *arguments]


def assert_passed(printed: str, *tests: str) -> None:
    assert [it for it in tests if f"--- PASS: {it} " not in printed] == [], printed


def test_a_go_test_gets_a_cluster():
    tests = ("TestDataOutlivesItsRegion", "TestFaultEndsWithItsTest")
    assert_passed(run(CLIENT, *go_test("-run", "|".join(tests))), *tests)


@pytest.mark.slow
def test_the_go_package():
    assert_passed(run(CLIENT, *go_test()), "TestProcessExitsWhenTheTestProcessIsKilled")


@pytest.mark.slow
def test_go_gets_clean_clusters_of_meridian_test():
    tests = (
        "TestParallelTestsCreateTheSameAlias",
        "TestResetReturnsToTheSeed",
        "TestSetenvLastsUntilTheTestEnds",
    )
    assert_passed(under_meridian_test(CLIENT, *go_test("-run", "|".join(tests))), *tests)


@pytest.mark.slow
def test_the_sdk_for_go_rotates_across_a_cut():
    assert_passed(run(STORIES, *go_test("./sdk")), STORY, "TestSetenvRedirectsTheDefaultConfig")


@pytest.mark.slow
def test_the_sdk_for_go_finds_the_cluster_of_meridian_test(tmp_path):
    run(STORIES, program("go"), "build", "-o", tmp_path, "./application")
    assert "arn:aws:kms:eu-west-1:" in under_meridian_test(tmp_path, tmp_path / "application")


@pytest.fixture(scope="module")
def with_stubs(tmp_path_factory) -> Path:
    return go_stories_with_stubs(tmp_path_factory.mktemp("go"))


@pytest.mark.slow
def test_go_stubs_rotate_across_a_cut(with_stubs):
    assert_passed(run(with_stubs, *go_test("./grpc")), STORY)


@pytest.mark.slow
def test_the_go_stories_pass_go_vet(with_stubs):
    run(with_stubs, program("go"), "vet", "./...")
