"""The events that the Python plugins of `meridian hunt` write."""

import json
import runpy
from collections import namedtuple
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from types import SimpleNamespace

import pytest

import install
from failing_kms import failing_kms
from hunting import PYTEST, Project

PLUGIN = install.ROOT / "crates/meridian-harness/plugins/python"

APP = """
import asyncio, threading, boto3
from concurrent.futures import ThreadPoolExecutor
from botocore.config import Config

def connect(attempts, timeout, mode="standard"):
    retries = {"total_max_attempts": attempts, "mode": mode}
    return boto3.client("kms", config=Config(retries=retries, read_timeout=timeout))

kms = connect(1, 60)

def read(how, client=kms):
    return client.describe_key(KeyId=how)

def handle(how, handler=lambda error: None, client=kms):
    try:
        return read(how, client)
    except Exception as error:
        return handler(error)

def code_of(error): return error.response["Error"]["Code"]
def translate(error): raise KeyError("no key") from error
def nested(depth): return nested(depth - 1) if depth else read("refused")

def in_pool():
    with ThreadPoolExecutor() as pool:
        return list(pool.map(handle, ["refused"]))

def in_thread():
    thread = threading.Thread(target=handle, args=["refused"])
    thread.start()
    thread.join()
    return False

async def task(): return await asyncio.to_thread(read, "refused")

async def in_tasks(catch):
    results = await asyncio.gather(task(), return_exceptions=catch)
    await asyncio.sleep(0)
    return results

async def too_slow():
    handle("refused")
    await asyncio.wait_for(asyncio.Event().wait(), 0.01)
"""

# The body of a test, its category, and what it was returned.
CASES = {
    "raises": ("read('refused')", "error", "raised"),
    "closed": ("read('closed', connect(1, None))", "connection", "raised"),
    "timeout": ("read('timeout')", "connection", "raised"),
    "silent": ("read('silent', connect(1, 0.01))", "connection", "raised"),
    "wrapped": ("handle('closed', translate)", "connection", "raised"),
    "translated": ("handle('refused', translate)", "error", "raised"),
    "crashes": ("handle('closed', code_of)", "crash", "raised"),
    "code": ("assert not handle('missing', code_of)", "assertion", "failure"),
    "uses_none": ("handle('refused')['Arn']", "assertion", "nothing"),
    "no_raise": ("with pytest.raises(OSError): handle('refused')", "assertion", "nothing"),
    "caught": ("pytest.raises(Exception, read, 'refused'); assert 0", "assertion", "raised"),
    "later_error": ("handle('refused'); read('missing')", "error", "nothing"),
    "no_request": ("assert 0", "assertion", None),
    "deep": ("nested(50)", "error", "raised"),
    "pool": ("assert not in_pool()", "assertion", "plain"),
    "thread": ("assert in_thread()", "assertion", "false"),
    "tasks": ("assert not asyncio.run(in_tasks(True))", "assertion", "failure"),
    "task_raises": ("asyncio.run(in_tasks(False))", "error", "raised"),
    "deadline": ("asyncio.run(too_slow())", "deadline", "raised"),
}
BACKOFF = """
@pytest.mark.parametrize("how", ["throttled", "closed", "timeout"])
def test_backoff(how, monkeypatch):
    sleeps = []
    monkeypatch.setattr("time.sleep", sleeps.append)
    monkeypatch.setattr("botocore.retries.bucket.TokenBucket.acquire", pytest.fail)
    handle(how, client=connect(3, 60, "adaptive"))
    assert sleeps == [0, 0]
"""


def run_pytest(directory, files, *arguments, code, path=(), **variables):
    """The last `call` and the `end` of each test, by its name."""
    events = directory / "events"
    with failing_kms(events) as url:
        project = Project.of_files(
            directory,
            files | {"events": ""},
            PYTHONPATH=":".join(map(str, [PLUGIN, *path])),
            PYTEST_DISABLE_PLUGIN_AUTOLOAD="1",
            MERIDIAN_TEST_EVENTS=str(events),
            MERIDIAN_TEST_ROOT=str(directory),
            AWS_ENDPOINT_URL_KMS=url,
            AWS_DEFAULT_REGION="us-east-1",
            AWS_ACCESS_KEY_ID="test",
            AWS_SECRET_ACCESS_KEY="test",
            AWS_EC2_METADATA_DISABLED="true",
            **variables,
        )
        finished = project.run([*PYTEST, "--tb=native", *arguments], None)
    assert finished.returncode == code, finished.stdout + finished.stderr
    written = [json.loads(it) for it in events.read_text().splitlines()]
    return [
        {it["test"].split("::test_")[1]: it for it in written if it["event"] == kind}
        for kind in ("call", "end")
    ]


def test_calls_and_failures_are_described(tmp_path):
    tests = "".join(f"def test_{name}():\n    {it[0]}\n" for name, it in CASES.items())
    files = {"app.py": APP, "test_app.py": f"import pytest\nfrom app import *\n{tests}{BACKOFF}"}
    calls, ends = run_pytest(tmp_path, files, code=1)

    failed = {name: it for name, it in ends.items() if it["outcome"] != "passed"}
    described = {name: (it["category"], it.get("returned")) for name, it in failed.items()}
    assert described == {name: it[1:] for name, it in CASES.items()}
    assert len(ends) == len(CASES) + 3
    assert ends["backoff[closed]"]["returned"] == "nothing"
    assert ends["timeout"]["message"] == ends["silent"]["message"]
    assert ends["closed"]["message"].startswith("ConnectionClosedError")

    clients = {name: (it["client"], it["can_time_out"]) for name, it in calls.items()}
    assert clients["backoff[closed]"] == ("app.py::connect attempts=3 timeout=60s", True)
    assert clients["closed"] == ("app.py::connect attempts=1 timeout=none", False)

    paths = {name: [frame["function"] for frame in it["stack"]] for name, it in calls.items()}
    assert paths["deep"] == ["read", *["nested"] * 30, "test_deep"]
    assert paths["pool"] == ["read", "handle", "in_pool", "test_pool"]
    assert paths["thread"] == ["read", "handle", "in_thread", "test_thread"]
    assert paths["tasks"] == ["read", "task", "in_tasks", "test_tasks"]
    assert paths["caught"] == ["read", "test_caught"]


def test_values_are_classified_without_running_their_code():
    @dataclass(slots=True)
    class Report:
        failed_keys: list

    class Lazy:
        def __getattribute__(self, name):
            pytest.fail(f"{name} was read")

    cycle = []
    cycle += [cycle] * 100
    # value_cases.py has the values that JavaScript has too.
    expected = {
        "plain": [cycle, [None, "a"]],
        "other": [(1, 2), Report([]), Lazy()],
        "failure": [
            ("busy", HTTPStatus.SERVICE_UNAVAILABLE),
            Report(["a"]),
            SimpleNamespace(ok=False),
            namedtuple("Counts", "done skipped")(1, 1),
        ],
    }
    classify = runpy.run_path(PLUGIN / "meridian_values.py")["classify"]
    for kind, values in expected.items():
        assert [classify(it, {"Throttled"}) for it in values] == [kind] * len(values)


WITH_PACKAGES = """
import asyncio, pytest
from aiobotocore.config import AioConfig
from aiobotocore.session import get_session

async def read(how):
    # The backoff of so many attempts takes minutes.
    config = AioConfig(retries={"total_max_attempts": 25, "mode": "adaptive"})
    async with get_session().create_client("kms", config=config) as kms:
        await asyncio.wait_for(kms.describe_key(KeyId=how), 60)

@pytest.mark.parametrize("how", ["throttled", "closed", "timeout"])
def test_async(how):
    asyncio.run(read(how))

attempts = []

@pytest.mark.flaky(reruns=1)
def test_retried():
    attempts.append(1)
    assert len(attempts) == 2
"""


@pytest.mark.slow
def test_aiobotocore_reruns_and_a_coverage_threshold(tmp_path):
    path = [install.python_directory(Path(__file__).with_name("requirements-plugins.txt"))]
    files = {"test_app.py": WITH_PACKAGES, "selection": "test_app.py::test_retried\n"}
    calls, ends = run_pytest(tmp_path, files, "-k", "async", code=1, path=path)
    assert {name: it["message"].split(":")[0] for name, it in ends.items()} == {
        "async[throttled]": "ClientError",
        "async[closed]": "ConnectionClosedError",
        "async[timeout]": "ReadTimeoutError",
    }
    assert [it["function"] for it in calls["async[closed]"]["stack"]] == ["read", "test_async"]

    options = ["-p", "rerunfailures", "-p", "pytest_cov", "--cov=.", "--cov-fail-under=100"]
    selection = {"MERIDIAN_TEST_SELECTION": str(tmp_path / "selection")}
    _, ends = run_pytest(tmp_path, files, *options, code=0, path=path, **selection)
    assert ends["retried"]["outcome"] == "failed"
