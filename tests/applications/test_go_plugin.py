"""The plugin for aws-sdk-go-v2: stacks, timeouts, setup, and builds that it must not break."""

import json
import platform
import shutil

import pytest

from cluster import binary
from hunting import Project
from programs import program
from toolchains import ROOT

pytestmark = pytest.mark.slow

REPAIR = "ctx, cancel := context.WithTimeout(ctx, time.Hour); defer cancel()"
DENY = {"refuse": {"code": "AccessDeniedException", "attempts": 1}}
AT_SEAL = {"test": ".::TestSeal", "in": "store.go::Store.Seal", "operation": "Encrypt"}


@pytest.fixture
def project(tmp_path):
    return Project.copy("go-sdk", tmp_path / 'a "quoted" name')


def go_test(*options, test="TestSeal"):
    return [program("go"), "test", "-vet=off", f"-run={test}", *options, "./..."]


def run_with(project, fault, command, code, *flags):
    """What the command prints under one test fault."""
    scenario = {
        "version": 4,
        "name": "fault",
        "topology": {"regions": ["us-east-1", "eu-west-1"]},
        "test_faults": [{"region": "us-east-1", "effect": DENY} | fault],
    }
    (project.directory / "fault.yaml").write_text(json.dumps(scenario))
    finished = project.run(
        [binary(), "test", "--scenario", "fault.yaml", *flags, "--", *command], code
    )
    return finished.stdout + finished.stderr


def last_stack(project, *options):
    """The files and functions of the last request, or nothing without the plugin."""
    script = '"$@" && cp "$MERIDIAN_TEST_EVENTS" events'
    run_with(project, AT_SEAL, ["sh", "-c", script, "sh", *go_test(*options)], None)
    events = map(json.loads, (project.directory / "events").read_text().splitlines()[-1:])
    root = f"{project.directory.resolve()}/"
    frames = [frame for event in events for frame in event["stack"]]
    return [(it["file"].removeprefix(root), it["function"], it["in_test"]) for it in frames]


def test_a_deadline_that_two_regions_share_is_found_at_its_line(project):
    [finding] = project.hunt("--only", "regions-down", "--", *go_test(), code=1)["findings"]
    source = project.directory / "store.go"
    location = finding["location"]
    assert (location["file"], location["function"]) == ("store.go", "Store.Seal")
    assert "client.Encrypt" in source.read_text().splitlines()[location["line"] - 1]
    assert "context deadline exceeded" in project.repeat(finding).stdout
    source.write_text(source.read_text().replace("// The repair goes here.", REPAIR))
    project.repeat(finding, code=0)


def test_a_day_of_polling_is_skipped_and_a_wait_for_a_child_is_not(project):
    hunt = project.hunt("--only", "short-pages", "--", *go_test(test="TestWait"), code=1)
    assert "no key after a day" in hunt["findings"][0]["failure"]
    assert "in real time" not in hunt["printed"]


def test_an_error_that_becomes_a_result_differs_from_one_that_is_returned(project):
    hunt = project.hunt("--only", "persistent-errors", "--", *go_test(test="TestResult"), code=1)
    assert [it["location"]["function"] for it in hunt["findings"]] == ["Exists"]
    assert "hides the cause" in hunt["printed"]


def test_the_timeouts_of_an_attempt_and_the_backoff_are_skipped(project):
    silence = AT_SEAL | {"test": ".::TestTimeouts", "effect": "silence"}
    printed = run_with(project, silence, go_test("-v", test="TestTimeouts"), 0)
    assert "--- PASS: TestTimeouts" in printed


@pytest.mark.parametrize("name, operation", [("init", "CreateKey"), ("TestMain", "ReplicateKey")])
def test_requests_before_the_tests_are_setup(project, name, operation):
    fault = {"phase": "setup", "fixture": name, "in": f"store_test.go::{name}"}
    printed = run_with(project, fault | {"operation": operation}, go_test(), 1)
    assert f"panic: operation error KMS: {operation}" in printed


def test_a_scenario_of_release_0_3_0_still_has_test_main_in_the_body(project):
    printed = run_with(project, {"phase": "body", "operation": "ReplicateKey"}, go_test(), 1)
    assert "panic: operation error KMS: ReplicateKey" in printed


@pytest.mark.parametrize("build", ["vendor", "overlay", "trimpath"])
@pytest.mark.timeout(900)  # -trimpath compiles the standard library once.
def test_a_stack_has_only_the_project_in_any_build(project, build):
    if build == "vendor":
        project.run([program("go"), "mod", "vendor"], 0)
    if build == "overlay":
        (project.directory / "broken.go").write_text("not Go")
        (project.directory / "overlay.json").write_text('{"Replace": {"broken.go": ""}}')
    option = {"vendor": "-mod=vendor", "overlay": "-overlay=overlay.json", "trimpath": "-trimpath"}
    seal = ("store.go", "Store.Seal", False)
    assert last_stack(project, option[build]) == [seal, seal, ("store_test.go", "TestSeal", True)]


def test_a_second_run_compiles_nothing(project):
    printed = [run_with(project, AT_SEAL, go_test("-x"), 0) for _ in range(2)]
    assert ["/compile -o" in it for it in printed] == [True, False]


def test_a_command_with_its_own_toolexec_runs_without_the_plugin(project):
    assert last_stack(project, "-toolexec=env") == []


def test_a_package_that_the_plugin_does_not_fit_is_compiled_without_it(tmp_path):
    plugin = shutil.copytree(ROOT / "crates/meridian-harness/plugins/go", tmp_path / "plugin")
    files = {"go.mod": "module a", "a.go": 'package main; func main() { print("ran") }'}
    flags = [f"-toolexec={plugin}/toolexec.sh", "-gcflags=-D=meridian-plugin/0/http"]
    finished = Project.of_files(tmp_path, files).run([program("go"), "run", *flags, "."], 0)
    assert finished.stderr == "ran"


# Go reads its clocks in one way on linux/amd64, and in another on every other target.
@pytest.mark.parametrize("architecture", ["", "386"])
@pytest.mark.timeout(900)  # Another architecture compiles the standard library once.
def test_skipped_time_counts_once(project, architecture):
    if architecture and (platform.system(), platform.machine()) != ("Linux", "x86_64"):
        pytest.skip("needs Linux on x86-64 to run GOARCH=386")
    project.variables["GOARCH"] = architecture
    command = go_test("-v", test="TestSeal|TestClocksAgree")
    printed = run_with(project, AT_SEAL, command, None, "--skip-waits")
    assert "--- PASS: TestClocksAgree" in printed
    assert "does not fit" not in printed


def test_a_data_key_is_a_gap_of_the_kind_caches(project):
    command = go_test(test="TestDataKey")
    hunt = project.hunt("--only", "caches,refused-calls", "--", *command, code=0)
    [gap] = hunt["gaps"]
    assert "`caches`" in gap["what"] and "the plugin for Go" in gap["what"]
    assert hunt["survives"]


def test_an_edit_that_does_not_match_is_a_gap_also_from_the_build_cache(project):
    project.run([program("go"), "mod", "vendor"], 0)
    package = "github.com/aws/aws-sdk-go-v2/aws/retry"
    source = project.directory / "vendor" / package / "middleware.go"
    source.write_text(source.read_text().replace("retryDelay", "pause"))
    for _ in range(2):
        [gap] = project.hunt("--only", "persistent-errors", "--", *go_test(), code=0)["gaps"]
        assert gap["what"].endswith(f"does not fit this build of the package {package}")


def test_a_command_with_its_own_toolexec_has_a_gap(project):
    assert "own -toolexec replaces" in run_with(project, AT_SEAL, go_test("-toolexec=env"), None)
