"""`meridian test --skip-waits` with the Node.js programs in skip_waits/node."""

import json
import os
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import NamedTuple

import pytest

from cluster import binary
from node_projects import COMMANDS, HEADERS, JEST, PLUGIN, VITEST, modules_for
from node_tools import TOOLS
from programs import program, runtime

SOURCES = Path(__file__).parent / "skip_waits/node"
HOUR_MS = 3_600_000


class Program(NamedTuple):
    """It works or is broken, depending on its timeout, sleep or time to live."""

    arguments: tuple[str, ...]
    working_s: int
    broken_s: int
    error: str


MOCHA = "node_modules/mocha/bin/mocha.js"
PROGRAMS = {
    "node-waiter": Program(("waiter.mjs",), 300, 10, "Waiter has timed out"),
    "node-child": Program(("parent.cjs",), 300, 18, "the child timed out"),
    "node-test": Program(("--test", "fixed-sleep.cjs"), 65, 10, "the sleep was too short"),
    "mocha": Program((MOCHA, "interval.cjs"), 300, 10, "the signal aborted"),
    "jest": Program((*JEST, "deadline"), 300, 10, "the rotation timed out"),
    "vitest": Program((*VITEST, "cache"), 10, 300, "the cache outlived the rotation"),
}
# The SDK's backoff outlasts this fault only if the time passes for the cluster too.
THROTTLE = "refuse us-east-1 ThrottlingException at RotateKeyOnDemand for 3s"
CONDITIONS = {
    "typical": ("--profile", "aws-typical"),
    "faults": ("--profile", "aws-typical", "--fault", THROTTLE),
}


def copy_project(directory, runner):
    project = shutil.copytree(SOURCES, directory / "project")
    (project / "package.json").write_text("{}")
    (project / "node_modules").symlink_to(modules_for(runner))
    return project


def run(project, flags, arguments, command="node", **variables):
    """The JSON of the run, with its `code` and what it `printed`."""
    options = ("--scenario", "scenario.yaml", "--time-limit", "3h", "--output", "json", *flags)
    finished = subprocess.run(
        [binary(), "test", *options, "--", program(command), *arguments],
        cwd=project,
        env=os.environ | variables,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=400,
    )
    assert finished.stdout, finished.stderr
    [result] = json.loads(finished.stdout)["runs"]
    return result | {"code": finished.returncode, "printed": finished.stderr}


def run_and_check(project, name, is_broken, *flags):
    """Returns the causes of its failed requests."""
    arguments, working_s, broken_s, error = PROGRAMS[name]
    result = run(project, flags, arguments, LIMIT_S=str(broken_s if is_broken else working_s))
    printed = result["printed"]
    assert (result["code"], error in printed) == (int(is_broken), is_broken), printed
    assert (result["time"]["skipped_ms"] > 0) == ("--skip-waits" in flags), printed
    return {
        (it["operation"], it["error"], it["result"], explanation["cause"])
        for it in result["application"]["causes"]
        for explanation in it["explanations"]
    }


@pytest.mark.slow
@pytest.mark.parametrize("name", PROGRAMS)
def test_verdicts_and_causes_are_those_of_real_time(tmp_path, name):
    project = copy_project(tmp_path, name)
    cases = [(is_broken, *flags) for is_broken in (False, True) for flags in CONDITIONS.values()]
    with ThreadPoolExecutor(len(cases)) as pool:
        real, skipped = {}, {}
        # Alternating keeps the programs from all starting at once.
        for case in cases:
            real[case] = pool.submit(run_and_check, project, name, *case)
            skipped[case] = run_and_check(project, name, *case, "--skip-waits")
        assert skipped == {case: it.result() for case, it in real.items()}


@pytest.mark.parametrize("is_broken", [False, True])
def test_a_waiter_keeps_its_verdict(tmp_path, is_broken):
    project = copy_project(tmp_path, "node")
    assert run_and_check(project, "node-waiter", is_broken, *CONDITIONS["faults"], "--skip-waits")


def test_waits_for_kms_are_skipped(tmp_path):
    result = run(copy_project(tmp_path, "node"), ["--skip-waits"], ["skipped.mjs"])
    assert result["code"] == 0, result["printed"]


class SlowHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(0.05)
        self.send_response(200)
        self.end_headers()


@pytest.fixture
def slow_server():
    with ThreadingHTTPServer(("127.0.0.1", 0), SlowHandler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_other_waits_are_not_shortened(tmp_path, slow_server):
    project = copy_project(tmp_path, "node")
    result = run(project, ["--skip-waits"], ["not-skipped.mjs"], SLOW_SERVER=slow_server)
    assert (result["code"], result["time"]["skipped_ms"]) == (0, 0), result["printed"]


@pytest.mark.slow
@pytest.mark.parametrize("runner", COMMANDS)
def test_a_runner_keeps_real_time_and_its_fake_timers(tmp_path, runner):
    project = copy_project(tmp_path, runner)
    for other in project.glob("*.test.*"):
        other.unlink()
    family = runner.split("-")[0]
    suffix, header = HEADERS.get(runner) or HEADERS[family]
    cases = (SOURCES / "runner-cases.js").read_text()
    (project / f"waits.test.{suffix}").write_text(f"{header}\n{TOOLS[family]}\n{cases}")
    # Its worker is idle while the other one waits.
    (project / f"short.test.{suffix}").write_text(f"{header}\ntest('ends', () => {{}});")
    script = " ".join(("node", *COMMANDS[runner]))
    (project / "package.json").write_text(json.dumps({"scripts": {"test": script}}))
    result = run(project, ["--skip-waits"], ["test", "--no-update-notifier"], command="npm")
    assert result["code"] == 0, result["printed"]
    assert round(result["time"]["skipped_ms"] / HOUR_MS) == 2


@pytest.mark.slow
@pytest.mark.parametrize(("pool", "tests"), [("forks", "."), ("vmThreads", "import")])
def test_the_helpers_of_vitest_belong_to_the_test(tmp_path, pool, tests):
    arguments = [*VITEST, "helpers", f"--pool={pool}", "-t", tests]
    result = run(copy_project(tmp_path, "vitest"), ["--skip-waits"], arguments)
    assert result["code"] == 0, result["printed"]


def test_a_process_ends_when_it_would_without_the_plugin(tmp_path):
    source = """setTimeout(() => process.exit(1), 600_000).unref();
        process.on("beforeExit", async () => console.log(await "ends", 1 + 1));
        require("./app.cjs").currentMaterial().then(() => setTimeout(() => {}, 60_000));"""
    result = run(copy_project(tmp_path, "node"), ["--skip-waits"], ["--eval", source])
    assert (result["code"], result["printed"].count("ends 2")) == (0, 1), result["printed"]


def test_nothing_changes_without_the_harness(tmp_path):
    command = [program("node"), "--require", PLUGIN / "preload.cjs", "--print", "`${Date.now}`"]
    variables = os.environ | {"MERIDIAN_CLOCK": str(tmp_path)}
    assert "[native code]" in subprocess.check_output(command, env=variables, text=True, timeout=60)


@pytest.fixture(
    params=[
        "node",
        *(pytest.param(f"node-{it}", marks=pytest.mark.slow) for it in ("oldest", "newest")),
    ]
)
def node(request, monkeypatch):
    """Puts a version of Node.js first on the PATH."""
    if request.param != "node":
        monkeypatch.setenv("PATH", str(Path(runtime(request.param)).parent), prepend=os.pathsep)
    return program("node")


@pytest.mark.slow
@pytest.mark.parametrize("node", ["node-oldest", "node-newest"], indirect=True)
def test_the_clock_fits_other_versions(tmp_path, slow_server, node):
    test_waits_for_kms_are_skipped(tmp_path / "skipped")
    test_other_waits_are_not_shortened(tmp_path / "real", slow_server)


def test_the_built_in_clocks_follow(tmp_path, node):
    arguments = ["--harmony-temporal", "clocks.mjs"]
    result = run(copy_project(tmp_path, "node"), ["--skip-waits"], arguments)
    assert result["code"] == 0, result["printed"]


def test_a_loop_over_the_clock_takes_few_stack_traces():
    source = """let traces = 0, isTool = false;
        require("./callers.cjs").callerKeepsRealTime = () => ++traces && isTool;
        const time = require("./time.cjs");
        time.patchClocks();
        time.setSkipped(1e15);
        for (let reads = 0; reads < 10_000; reads++) assert(Date.now() > 1e15);
        assert(traces < 100);
        isTool = true;
        const { now } = Date;
        assert(now() < 1e15 && new Date() < 1e15);
        time.forgetCaller();
        assert(Date.now() < 1e15);"""
    subprocess.run([program("node"), "-e", source], cwd=PLUGIN / "clock", check=True, timeout=60)


def test_a_runtime_that_the_plugin_does_not_fit_keeps_real_time(tmp_path):
    project = copy_project(tmp_path, "node")
    (project / "change.cjs").write_text("delete process._getActiveRequests;")
    script = 'NODE_OPTIONS="--require ./change.cjs $NODE_OPTIONS" node child.cjs 200'
    result = run(project, ["--skip-waits"], ["-c", script], command="sh")
    assert (result["code"], result["time"]["skipped_ms"]) == (0, 0), result["printed"]
    [gap] = result["gaps"]
    assert gap["what"].endswith("has no _getActiveRequests")


@pytest.mark.parametrize("is_in_script", [False, True])
def test_a_program_with_permissions_runs_without_the_plugin(tmp_path, node, is_in_script):
    project = copy_project(tmp_path, "node")
    usage = subprocess.check_output([node, "--help"], text=True, timeout=60)
    options = ["--permission" if "--permission" in usage else "--experimental-permission"]
    options += ["--allow-net"] if "--allow-net" in usage else []
    options += [f"--allow-fs-read={it.resolve()}" for it in (project, project / "node_modules")]
    arguments = [*options, "child.cjs", "1"]
    (project / "script").write_text(" ".join(["node", *arguments]))
    command, arguments = ("sh", ["script"]) if is_in_script else ("node", arguments)
    result = run(project, ["--skip-waits"], arguments, command)
    assert result["code"] == 0, result["printed"]
    [gap] = result["gaps"]
    assert "the permission model of Node.js" in gap["what"]
