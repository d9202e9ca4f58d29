"""`meridian hunt` on the less usual set-ups of Go and Cargo."""

import shutil

import pytest

from hunting import SUITES, Project
from programs import program

pytestmark = pytest.mark.slow

TAGGED = """//go:build integration

package orders

import ("fmt"; "testing")

func TestMain(m *testing.M) { fmt.Print("starting"); m.Run() }

func TestSeal(t *testing.T) {
    defer fmt.Print("done")
    if err := Seal("alias/orders"); err != nil { t.Fatal(err) }
}
"""


def failing_tests(project, *command):
    findings = project.hunt("--only", "late-reads", "--", *command, code=1)["findings"]
    assert "NotFoundException" in findings[0]["failure"]
    return {it["test"] for it in findings}


@pytest.mark.parametrize("options", [(), ("-json",)], ids=["text", "json"])
def test_stored_go_flags_and_output_without_a_line_break(tmp_path, options):
    project = Project.copy("go", tmp_path, GOENV=str(tmp_path / "env"), GOFLAGS="")
    (project.directory / "orders_test.go").write_text(TAGGED)
    project.run([program("go"), "env", "-w", "GOFLAGS=-tags=integration"], 0)
    assert failing_tests(project, "go", "test", *options, "./...") == {".::TestSeal"}


def test_a_ginkgo_suite_is_one_test(tmp_path):
    project = Project.copy("ginkgo", tmp_path)
    shutil.copy(SUITES / "go/orders.go", project.directory)
    assert failing_tests(project, program("go"), "test", "-vet=off") == {".::TestOrders"}


def test_a_binary_in_the_new_layout_of_cargo(tmp_path):
    """It does Cargo's part itself, since the layout depends on the installed version."""
    project = Project.copy("rust", tmp_path)
    binary = project.directory / "target/debug/build/orders/0123abcd/out/orders-0123abcd"
    binary.parent.mkdir(parents=True)
    project.run([program("rustc"), "--edition=2024", "--test", "src/lib.rs", "-o", binary], 0)
    script = '"$(env | sed -n "s/^CARGO_TARGET_.*_GNU_RUNNER=//p")" "$0"'
    assert failing_tests(project, "sh", "-c", script, binary) == {"orders::tests::seals"}
