"""docs/reference/limits.md has the values of the constants in the source."""

import math
import re

from limits_table import LIMITS, ROOT

INPUT = "input/src/limits.rs"

# Each row's constants, by their file under crates/, without `meridian-`.
CONSTANTS = [
    ("scenario file", INPUT, "SCENARIO_FILE"),
    ("seed file", INPUT, "SEED_FILE"),
    ("input of `seed import`", INPUT, "SEED_IMPORT_FILE"),
    ("node configuration file", INPUT, "CONFIGURATION_FILE"),
    ("history file", INPUT, "HISTORY_FILE"),
    ("snapshot file", INPUT, "SNAPSHOT_FILE"),
    ("step results that are listed", INPUT, "STEPS"),
    ("CloudTrail log file", INPUT, "TRAIL_FILE"),
    ("baseline file", INPUT, "BASELINE_FILE"),
    ("key or key material file", INPUT, "KEY_FILE"),
    ("certificate file", INPUT, "CERTIFICATE_FILE"),
    ("line of a history", INPUT, "LINE_BYTES"),
    ("nesting in a YAML file", INPUT, "NESTING"),
    ("values in a YAML file", INPUT, "YAML_VALUES"),
    ("values that YAML aliases repeat", INPUT, "YAML_ALIAS_VALUES"),
    ("steps in a timeline", INPUT, "STEPS"),
    ("keys in a scenario or seed", INPUT, "KEYS"),
    ("concurrent probes of a service", "scenario/src/check/service.rs", "CONCURRENT_PROBES_MAX"),
    ("recorded requests of a service", "harness/src/service/request_recorder.rs", "REQUESTS_MAX"),
    ("`times` of a step", INPUT, "TIMES"),
    ("`clients` of a workload", INPUT, "CLIENTS"),
    ("`operations` of a workload", INPUT, "OPERATIONS"),
    ("longest duration", INPUT, "LONGEST_DURATION"),
    ("shortest duration", INPUT, "SHORTEST_DURATION"),
    ("regions", INPUT, "REGIONS"),
    ("nodes per region", "node/src/topology/limits.rs", "NODES_PER_REGION_MAX"),
    ("`--xks-timeout`", "meridian/src/args/cluster.rs", "XKS_TIMEOUT_MAX_MS"),
    ("active faults", "chaos/src/faults.rs", "ACTIVE_FAULTS_MAX"),
    ("ID or key name in a fault", "chaos/src/check.rs", "NAME_BYTES_MAX"),
    ("error code in a fault", "chaos/src/check.rs", "CODE_BYTES_MAX"),
    ("request body", "api/src/request/body.rs", "BODY_BYTES_MAX"),
    ("HTTP/1.1 headers", "api/src/server/serve.rs", "HEAD_BYTES_MAX"),
    ("encryption context of a new ciphertext", "kms/src/cryptography.rs", "CONTEXT_BYTES_MAX"),
    ("time for a request", "api/src/server/connection_limiter.rs", "READ_TIMEOUT"),
    ("incomplete requests", "api/src/server/body_budget.rs", "BYTES_MAX"),
    ("connections", "node/src/process/resource_limits.rs", "CLIENTS_MAX"),
    ("error message over HTTP", "api/src/error/message_size.rs", "HTTP_MESSAGE_BYTES_MAX"),
    ("error message over HTTP", "kms/src/error.rs", "MESSAGE_BYTES_MAX"),
    ("error message over gRPC", "api/src/error/message_size.rs", "GRPC_MESSAGE_BYTES_MAX"),
    ("validation errors in one response", "proto/src/aws_json/check.rs", "VIOLATIONS_MAX"),
    ("output of one run of `hunt`", "hunt/src/runner.rs", "OUTPUT_BYTES_MAX"),
    ("output of one Go or Rust test", "harness/src/test_runner/tail.rs", "TEST_OUTPUT_BYTES"),
    ("line of a test runner", "harness/src/test_runner/tail.rs", "LINE_BYTES_MAX"),
    ("output in a report", "harness/src/app/capture.rs", "TAIL_BYTES"),
]

FACTORS = {"KIB": 1 << 10, "MIB": 1 << 20, "GIB": 1 << 30, "from_secs": 1000}


def source(file: str) -> str:
    prefix = "" if file.startswith("meridian/") else "meridian-"
    return (ROOT / f"crates/{prefix}{file}").read_text()


def value_of(file: str, name: str) -> int:
    """A constant that is a product of numbers, units and shifts, in bytes or milliseconds."""
    [expression] = re.findall(rf"\bconst {name}: [^=]+=([^;]+);", source(file))
    factors = []
    for shift, word in re.findall(r"(<< )?(\w+)", re.sub(r'"[^"]*"', "", expression)):
        number = int(word) if word[0].isdigit() else FACTORS.get(word, 1)
        factors.append(1 << number if shift else number)
    return math.prod(factors)


def test_each_row_has_the_value_of_its_constants():
    found = [(row, value_of(file, name)) for row, file, name in CONSTANTS]
    assert found == [(row, LIMITS.get(row)) for row, _, _ in CONSTANTS]


def test_each_row_has_a_constant():
    assert set(LIMITS) == {row for row, _, _ in CONSTANTS}


def test_each_limit_of_the_input_crate_has_a_row():
    declared = set(re.findall(r"^pub const (\w+):", source(INPUT), re.MULTILINE))
    assert declared == {name for _, file, name in CONSTANTS if file == INPUT}
