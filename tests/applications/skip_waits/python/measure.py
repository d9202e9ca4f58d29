"""Shared by the suites that run only with --skip-waits."""

import json
import os
import socket
import threading
import time
from contextlib import contextmanager

from rotation import kms

# A wait that wrongly takes this long in real time ends with pytest's timeout.
HOUR = 3600


def skipped_ms():
    with socket.socket(socket.AF_UNIX) as harness, harness.makefile() as responses:
        harness.connect(os.environ["MERIDIAN_CLOCK"] + "/socket")
        harness.sendall(b'{"state": "running", "id": 1}\n')
        return json.loads(responses.readline())["skipped_ms"]


def wait_for_kms(seconds=HOUR):
    kms.list_keys()
    time.sleep(seconds)


@contextmanager
def takes(seconds):
    """By the application's clock. The margin is for the real time of the work."""
    start = time.monotonic()
    yield
    assert seconds <= time.monotonic() - start < seconds + 60


@contextmanager
def takes_real_time():
    before = skipped_ms()
    yield
    assert skipped_ms() == before


@contextmanager
def another_thread_waits_for_kms():
    """Time then jumps by up to a day as soon as the test seems idle."""
    ready, stopped = threading.Lock(), threading.Event()

    def run():
        kms.list_keys()
        ready.release()
        stopped.wait(24 * HOUR)

    thread = threading.Thread(target=run)
    ready.acquire()
    thread.start()
    ready.acquire()
    try:
        yield
    finally:
        stopped.set()
        thread.join()
