"""`meridian test --skip-waits` gives Python programs the verdicts that they get in real time."""

import json
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

import install
from cluster import binary
from harness import result_of
from programs import runtime

PROGRAMS = Path(__file__).parent / "skip_waits/python"

# Python's arguments, and the error with which the program fails.
CASES = {
    "polls.py 300": None,
    "polls.py 10": "TimeoutError: the rotation takes too long",
    "fixed_sleep.py 70": None,
    "fixed_sleep.py 5": "AssertionError: still the old material",
    "cache.py 10": None,
    "cache.py 300": "AssertionError: the cache has outlived the rotation",
    "threads.py 300": None,
    "threads.py 20": "TimeoutError: stopped by the timer",
    "tasks.py 300": None,
    "tasks.py 20": "TimeoutError",
    "child.py 300": None,
    "child.py 24": "TimeoutError: the child takes too long",
    "watch.py sync 300": None,
    "watch.py sync 10": "TimeoutError: DEADLINE_EXCEEDED",
    "watch.py aio 300": None,
    "watch.py aio 10": "TimeoutError: DEADLINE_EXCEEDED",
    "-m pytest -n 3 xdist_suite.py": None,
}
QUICK = ["threads.py 300", "child.py 24", "-m pytest -n 3 xdist_suite.py"]
# It begins with a request, so that the time that Python takes to start does not matter.
FAULT = "refuse us-east-1 ThrottlingException --operation GenerateDataKey at CreateKey for 12s"


def run(arguments, *flags):
    """The JSON result, and the program's last error."""
    command = [binary(), "test", "--output=json", *flags, "--", sys.executable, *arguments]
    finished = subprocess.run(command, cwd=PROGRAMS, capture_output=True, text=True)
    print(*command, finished.stderr)
    [result] = json.loads(finished.stdout)["runs"]
    errors = re.findall(r"^\w+Error\b.*", finished.stderr, re.MULTILINE)
    assert finished.returncode == (1 if errors else 0)
    return result, errors[-1] if errors else None


def causes(result):
    """Whether a successful read is stale depends on the timing, also between two real-time runs."""
    return {
        (it["operation"], it["error"], it["result"], explanation["cause"])
        for it in result["application"].get("causes", [])
        for explanation in it["explanations"]
        if it.get("error")
    }


def run_suites(*arguments, **variables):
    command = (sys.executable, "-m", "pytest", "--timeout=30", *arguments)
    return result_of("--skip-waits", "--", *command, cwd=PROGRAMS, variables=variables)


@pytest.mark.parametrize("case", QUICK)
def test_a_program_gets_its_verdict_without_waiting(case):
    result, error = run(case.split(), "--skip-waits", "--fault", FAULT)
    assert error == CASES[case]
    assert result["time"]["skipped_ms"] > 0


def test_only_waits_for_kms_are_skipped_and_pytest_keeps_real_time(tmp_path):
    report = tmp_path / "junit.xml"
    suites = ["skipped_suite.py", "real_suite.py", "grpc_suite.py"]
    timeouts = ["--timeout-method=thread", "--session-timeout=600"]
    result = run_suites(*suites, *timeouts, f"--junit-xml={report}")
    durations = [float(it.get("time")) for it in ET.parse(report).iter("testcase")]
    assert 1000 * sum(durations) < result["time"]["real_ms"]


def test_nothing_changes_without_a_harness(tmp_path):
    plugins = install.ROOT / "crates/meridian-harness/plugins/python"
    variables = os.environ | {"PYTHONPATH": str(plugins), "MERIDIAN_CLOCK": str(tmp_path)}
    command = [sys.executable, "-Werror", "-c", "import time; print(time.sleep)"]
    output = subprocess.check_output(command, env=variables, stderr=subprocess.STDOUT, text=True)
    assert output == "<built-in function sleep>\n"


@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--fault", FAULT]], ids=["aws-typical", "timed-fault"])
def test_verdicts_and_causes_are_those_of_real_time(flags):
    with ThreadPoolExecutor(len(CASES)) as pool:
        real_runs = {}
        for case in CASES:
            real_runs[case] = pool.submit(run, case.split(), *flags)
            # Starting all at once would use up the programs' timeouts.
            time.sleep(1)
        for case, expected in CASES.items():
            skipped, error = run(case.split(), "--skip-waits", *flags)
            real, real_error = real_runs[case].result()
            assert error == real_error == expected, case
            assert causes(skipped) == causes(real), case
            assert bool(causes(real)) == bool(flags), case
            assert real["time"]["skipped_ms"] == 0 < skipped["time"]["skipped_ms"], case


@pytest.mark.slow
@pytest.mark.parametrize("example", ["rotate_boto3.py", "rotate_grpc.py"])
def test_an_example_survives_the_worst_lag(example):
    path = install.ROOT / "examples" / example
    result, error = run([path], "--skip-waits", "--profile=aws-worst", "--time-limit=1h")
    assert error is None
    assert result["time"]["skipped_ms"] > 60_000


@pytest.mark.slow
def test_fake_clocks_pydantic_and_aiobotocore():
    packages = install.python_directory(PROGRAMS / "requirements-skip-waits.txt")
    gap = run_suites("packages_suite.py", PYTHONPATH=str(packages))["gaps"][0]
    assert gap["what"].endswith("because the timers of uvloop are in native code")


@pytest.mark.slow
def test_tox_does_not_prevent_skipping(tmp_path):
    (tmp_path / "tox.ini").write_text(
        "[testenv]\nskip_install = true\nallowlist_externals = *\n"
        f"commands = {sys.executable} {PROGRAMS / 'fixed_sleep.py'} 3600\n"
    )
    result = result_of("--skip-waits", "--", sys.executable, "-m", "tox", cwd=tmp_path)
    assert result["time"]["skipped_ms"] > 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["python-oldest", "python-newest"])
def test_the_clock_fits_other_versions(name):
    command = (runtime(name), "-m", "pytest", "--timeout=60", "skipped_suite.py", "real_suite.py")
    variables = {
        "PYTHONPATH": str(install.python_directory(PROGRAMS / "requirements-runtimes.txt"))
    }
    flags = ("--skip-waits", "--time-limit=1000h")
    assert result_of(*flags, "--", *command, cwd=PROGRAMS, variables=variables)["gaps"] == []


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ("del subprocess.Popen._communicate", "no attribute _communicate"),
        ("subprocess.Popen._wait = lambda self, timeout, new=0: 0", "has other parameters"),
        ("del sys.addaudithook", "kept the real clock"),
    ],
)
def test_a_runtime_that_the_plugin_does_not_fit_keeps_real_time(change, reason):
    # With -S, the plugin loads after the change.
    source = f"import site, subprocess, sys; {change}; site.main()\n"
    source += "import measure; measure.wait_for_kms(0.2)"
    result, error = run(["-S", "-c", source], "--skip-waits")
    assert (error, result["time"]["skipped_ms"]) == (None, 0)
    [gap] = result["gaps"]
    assert reason in gap["what"]
