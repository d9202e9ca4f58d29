"""The waits that --skip-waits shortens, and the clocks that follow."""

import asyncio
import calendar
import logging
import multiprocessing
import pickle
import queue
import shutil
import subprocess
import sys
import threading
import time
from concurrent import futures
from datetime import date, datetime
from unittest import mock

import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.exceptions import WaiterError
from botocore.waiter import WaiterModel, create_waiter_with_client
from measure import HOUR, another_thread_waits_for_kms, skipped_ms, takes, wait_for_kms
from rotation import kms


def test_all_clocks_follow():
    def read():
        return [
            time.time(),
            time.time_ns() / 1e9,
            time.monotonic_ns() / 1e9,
            time.perf_counter(),
            time.clock_gettime(time.CLOCK_MONOTONIC),
            calendar.timegm(time.gmtime()),
            int(time.strftime("%s")),
            datetime.now().timestamp(),
            datetime.today().timestamp(),
            calendar.timegm(datetime.utcnow().timetuple()),
        ]

    expected = [it + HOUR for it in read()]
    wait_for_kms()
    assert read() == pytest.approx(expected, abs=60)


def test_patched_functions_behave_like_the_originals():
    class Moment(datetime):
        pass

    wait_for_kms()
    assert [type(it) for it in (datetime.now(), Moment.now())] == [datetime, Moment]
    for value in (datetime.now(), date.today(), datetime.now, time.time, time.sleep):
        assert pickle.loads(pickle.dumps(value)) == value
    assert logging.Formatter("%(asctime)s").format(logging.makeLogRecord({}))
    assert shutil.rmtree.avoids_symlink_attacks
    pytest.raises(ValueError, time.sleep, -1)


def test_signatures_have_the_real_date():
    wait_for_kms()
    request = AWSRequest("GET", "http://127.0.0.1/")
    SigV4Auth(Credentials("a", "b"), "s3", "us-east-1").add_auth(request)
    signed = calendar.timegm(time.strptime(request.headers["X-Amz-Date"], "%Y%m%dT%H%M%SZ"))
    assert time.time() - signed == pytest.approx(skipped_ms() / 1000, abs=60)


def test_a_mocked_sleep_lets_no_time_pass():
    with takes(0), mock.patch("time.sleep") as sleep:
        wait_for_kms()
    sleep.assert_called_once_with(HOUR)


WAITS = {
    "event": lambda: threading.Event().wait(HOUR),
    "semaphore": lambda: threading.Semaphore(0).acquire(timeout=HOUR),
    "queue": lambda: pytest.raises(queue.Empty, queue.Queue().get, timeout=HOUR),
    "simple_queue": lambda: pytest.raises(queue.Empty, queue.SimpleQueue().get, timeout=HOUR),
    "asyncio": lambda: asyncio.run(asyncio.sleep(HOUR)),
}


@pytest.mark.parametrize("name", WAITS)
def test_a_wait_after_a_request(name):
    kms.list_keys()
    with takes(HOUR):
        WAITS[name]()


def test_a_waiter():
    never = {"operation": "ListKeys", "delay": HOUR, "maxAttempts": 3, "acceptors": []}
    model = WaiterModel({"version": 2, "waiters": {"Never": never}})
    with takes(2 * HOUR), pytest.raises(WaiterError):
        create_waiter_with_client("Never", model, kms).wait()


def test_timeouts_on_other_threads_fire():
    timer = threading.Timer(2 * HOUR, int)
    timer.start()
    with takes(4 * HOUR), futures.ThreadPoolExecutor() as pool:
        future = pool.submit(wait_for_kms, 4 * HOUR)
        with takes(HOUR):
            timer.join(HOUR)
        assert timer.is_alive()
        with takes(2 * HOUR), pytest.raises(futures.TimeoutError):
            future.result(2 * HOUR)
        assert not timer.is_alive()


def test_requests_in_a_pool_count_for_the_caller():
    async def poll():
        for _ in range(2):
            await asyncio.gather(asyncio.get_running_loop().run_in_executor(pool, kms.list_keys))
            await asyncio.sleep(HOUR)

    with takes(3 * HOUR), futures.ThreadPoolExecutor() as pool:
        pool.submit(kms.list_keys).result()
        time.sleep(HOUR)
        asyncio.run(poll())


def test_a_timeout_on_a_forked_child_fires():
    child = multiprocessing.get_context("fork").Process(target=wait_for_kms, args=[3 * HOUR])
    with takes(HOUR):
        child.start()
        child.join(HOUR)
        assert child.is_alive()
        child.terminate()
        child.join(HOUR)


@pytest.mark.parametrize("has_pipes", [False, True])
def test_a_timeout_on_a_subprocess_fires(has_pipes):
    command = [sys.executable, "-c", f"import time; time.sleep({2 * HOUR})"]
    with another_thread_waits_for_kms(), takes(HOUR), pytest.raises(subprocess.TimeoutExpired):
        subprocess.run(command, capture_output=has_pipes, timeout=HOUR)
