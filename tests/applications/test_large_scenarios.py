"""Long simulations and large files stay within bounded memory."""

import subprocess
import sys

import pytest

from node_processes import binary

GIB = 1 << 30
HEAD = "version: 1\nname: long\ntime_limit: 100d\n"
# In a new process, because a child's peak includes the memory of its parent at the fork.
MEASURE = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stderr=subprocess.STDOUT, timeout=800)
peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss
print(peak >> (20 if sys.platform == "darwin" else 10), file=sys.stderr)
"""


def measure(*arguments):
    """The output, and the peak memory in MiB."""
    command = [sys.executable, "-c", MEASURE, binary(), *arguments]
    finished = subprocess.run(command, capture_output=True, text=True, check=True)
    return finished.stdout, int(finished.stderr)


def simulate(tmp_path, body):
    file = tmp_path / "scenario.yaml"
    file.write_text(HEAD + body)
    return measure("scenario", "run", file, "--simulate")


def test_the_logs_of_a_workload_are_compacted_under_faults(tmp_path):
    body = """workload: {clients: 8, operations: %d}
timeline:
  - {at: 1s, for: 1s, fault: {node: us-east-1/1, crash: {}}}
  - {at: 5s, for: 9d, fault: {node: us-east-1/1, cut: {}}}
  - {at: 5s, for: 9d, fault: {node: eu-west-1/2, crash: {}}}
  - {at: 5s, for: 9d, fault: {region: ap-southeast-2, stale: {by_ms: 5000}}}
  - {at: 1d, for: 1s, fault: {node: ap-southeast-2/3, replace: {}}}
"""
    _, small = simulate(tmp_path, body % 100)
    output, large = simulate(tmp_path, body % 8_000)
    assert "passed: 6 of 6" in output
    assert large - small < 15


def test_compaction_keeps_the_state_that_a_restore_needs(tmp_path):
    body = """keys: [{name: k, origin: generated, region: us-east-1}]
timeline:
  - {at: 10s, every: 50ms, times: 1200, region: us-east-1, call: {disable: {key: k}}}
  - {at: 80s, for: 1s, fault: {region: us-east-1, put_back: {by_ms: 75000}}}
  - {at: 90s, holds: {key: k, key_state: Enabled}}
"""
    assert "passed: 1202 of 1202" in simulate(tmp_path, body)[0]


@pytest.mark.slow
def test_more_runs_of_a_step_need_no_more_memory_and_a_late_failure_counts(tmp_path):
    body = """keys: [{name: k, origin: generated, region: us-east-1}]
timeline:
  - {every: 1s, times: %d, region: us-east-1, call: {encrypt: {key: k, as: c}}}
  - {at: 149989s 500ms, region: us-east-1, call: {disable: {key: k}}}
"""
    _, small = simulate(tmp_path, body % 100_000)
    output, large = simulate(tmp_path, body % 150_000)
    assert "failed: 149991 of 150001 steps" in output
    assert large - small < 10


@pytest.mark.parametrize(
    ("stated", "size", "error"),
    [
        (None, GIB, "not a Meridian snapshot file"),
        (2 * GIB, GIB, "truncated"),
        (100, GIB, "more than the 100 bytes"),
        (4 * GIB + 1, 4 * GIB + 1, "limit of 4 GiB"),
    ],
)
def test_a_snapshot_is_rejected_by_its_header(tmp_path, stated, size, error):
    with (tmp_path / "sparse").open("wb") as file:
        if stated:
            file.write(b"meridian-snapshot-v1\n" + stated.to_bytes(8))
        file.truncate(size)
    output, peak = measure("up", "--listen", "127.0.0.1:0", "--from", file.name)
    assert error in output
    assert peak < 200
