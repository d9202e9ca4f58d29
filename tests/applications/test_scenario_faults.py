"""Scenario steps use gRPC and streams themselves, and must see faults as the simulator does."""

import pytest

from node_processes import meridian

START = """
version: 1
name: faults
keys:
  - {name: k, origin: generated, region: us-east-1, replicas: [eu-west-1]}
timeline:
"""

LEADER = """
  - {fault: {node: eu-west-1/leader, crash: {}}}
  - {region: eu-west-1, call: {describe: {key: k}}}
"""

RESET = """
  - {fault: {calls: {region: eu-west-1}, reset: {}, first: 1}}
  - {region: eu-west-1, call: {disable: {key: k}}, expect: unknown}
  - {when: {key: k, key_state: Disabled, in: [eu-west-1]}, show: k}
"""

OUTAGE = """
  - {fault: {region: eu-west-1, crash: {}}}
  - {delay: 500ms, holds: {key: k, key_state: Enabled, in: [eu-west-1]}}
"""


@pytest.mark.parametrize("flags", [(), ("--simulate",)], ids=["live", "simulated"])
@pytest.mark.parametrize("steps", [LEADER, RESET, OUTAGE], ids=["leader", "reset", "outage"])
def test_the_steps_go_as_expected(tmp_path, steps, flags):
    file = tmp_path / "scenario.yaml"
    file.write_text(START + steps + "  - {heal: all}\n")
    finished = meridian("scenario", "run", file, *flags)
    assert finished.returncode == 0, finished.stdout + finished.stderr
