"""Runs every case of clients/contract.yaml against each of the five packages."""

import json
import os
import re
import subprocess
import time
from contextlib import ExitStack
from functools import cache
from string import Template

import boto3
import pytest
import yaml
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from client_programs import FIXTURES, PACKAGES, send
from cluster import EU, US, Cluster, binary, started
from node_processes import NodeProcesses, create_secrets
from toolchains import TIMEOUT_S

CASES = yaml.safe_load((PACKAGES / "contract.yaml").read_text())
USER = {
    "AWS_ACCESS_KEY_ID": "AKIAMADEUP",
    "AWS_SECRET_ACCESS_KEY": "made-up",
    "AWS_ROLE_ARN": "made-up",
}
SLOW = ("go", "java")
LANGUAGES = [pytest.param(it, marks=pytest.mark.slow if it in SLOW else ()) for it in FIXTURES]
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}

pytestmark = pytest.mark.timeout(TIMEOUT_S)


@pytest.fixture(scope="module")
def sources(tmp_path_factory):
    """The variables for each source of clusters."""
    script = "echo $MERIDIAN_HARNESS; exec sleep 3600"
    command = [binary(), "test", "--profile=instant", "--time-limit=1h", "--", "sh", "-c", script]
    with ExitStack() as stack:
        named = stack.enter_context(started(Cluster(tmp_path_factory.mktemp("named"), (US,), 1)))
        directory = tmp_path_factory.mktemp("degraded")
        secrets = create_secrets(directory / "secrets", US, EU)
        degraded = stack.enter_context(started(NodeProcesses(directory, {US: 1, EU: 1}, secrets)))
        degraded.kill_node(EU, 1)
        run = stack.enter_context(subprocess.Popen(command, **PIPES))
        stack.callback(run.terminate)
        harness = run.stdout.readline().strip()
        assert harness
        yield {
            None: {},
            # Users copy it from a browser, with the slash.
            "named": {"MERIDIAN_ENDPOINT": f"{named.endpoint}/"},
            "degraded": {"MERIDIAN_ENDPOINT": degraded.endpoint},
            "leased": {"MERIDIAN_HARNESS": harness},
        }


@pytest.fixture(scope="module", params=LANGUAGES)
def driver(request, sources, tmp_path_factory):
    """Returns a language's running program for a source of clusters."""
    command = FIXTURES[request.param](tmp_path_factory.mktemp(request.param))
    running = {}

    def get(source):
        if source not in running or running[source].poll() is not None:
            variables = os.environ | USER | sources[source] | {"MERIDIAN_BIN": str(binary())}
            running[source] = subprocess.Popen(command, cwd=PACKAGES, env=variables, **PIPES)
        return running[source]

    yield get
    for process in running.values():
        process.stdin.close()
        process.wait()


@cache
def client(endpoint, region):
    credentials = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
    config = Config(retries={"total_max_attempts": 1})
    return boto3.client("kms", region, endpoint_url=endpoint, config=config, **credentials)


def call_kms(endpoint, kms, region=US, **request):
    try:
        return {"value": getattr(client(endpoint, region), kms)(**request)}
    except (BotoCoreError, ClientError) as error:
        return {"error": str(error)}


def matches(actual, expected):
    if isinstance(expected, dict) and "including" in expected:
        return all(any(matches(it, item) for it in actual) for item in expected["including"])
    if isinstance(expected, dict):
        return isinstance(actual, dict) and all(
            matches(actual.get(name), it) for name, it in expected.items()
        )
    if isinstance(expected, list):
        return len(actual) == len(expected) and all(map(matches, actual, expected))
    if isinstance(expected, str):
        return isinstance(actual, str) and re.fullmatch(expected, actual)
    return actual == expected


def run_step(process, step, names):
    step = json.loads(Template(json.dumps(step)).substitute(names))
    call = {k: v for k, v in step.items() if k not in ("as", "fails", "returns", "hours_ahead")}
    response = call_kms(names["endpoint"], **call) if "kms" in call else send(process, call)
    value, context = response.get("value"), f"{step}: {response}"
    assert ("error" in response) == ("fails" in step), context
    if "fails" in step:
        assert re.search(step["fails"], response["error"]), context
    if "returns" in step:
        assert matches(value, step["returns"]), context
    if "hours_ahead" in step:
        assert round((value - time.time()) / 3600) == step["hours_ahead"], context
    if "as" in step:
        names[step["as"]] = value
    if step.get("call") == "start":
        names.update(value)


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_contract(driver, case):
    process, names = driver(case.get("source")), {}
    try:
        for step in [{"call": "start", **case.get("start", {})}, *case["steps"], {"call": "stop"}]:
            run_step(process, step, names)
    except BaseException:
        # The next case gets a new program. The clusters of this one exit with it.
        process.kill()
        process.wait()
        raise
