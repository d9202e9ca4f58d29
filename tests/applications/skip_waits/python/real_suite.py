"""The waits that --skip-waits must not shorten."""

import asyncio
import os
import signal
import socket
import sqlite3
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from measure import HOUR, another_thread_waits_for_kms, takes_real_time, wait_for_kms
from rotation import kms

BRIEF = 0.05


@pytest.fixture(params=["sqlite", "socket", "stat", "listdir", "child"])
def other_io(request):
    left, right = socket.socketpair()
    with left, right, closing(sqlite3.connect(":memory:")) as database:
        yield {
            "sqlite": lambda: database.execute("select 1"),
            "socket": lambda: left.send(b"ping"),
            "stat": lambda: os.path.exists("ready"),
            "listdir": os.listdir,
            "child": lambda: subprocess.run(["true"]),
        }[request.param]


def test_a_sleep_after_other_io(other_io):
    async def poll():
        kms.list_keys()
        other_io()
        await asyncio.sleep(BRIEF)

    with another_thread_waits_for_kms(), takes_real_time():
        kms.list_keys()
        other_io()
        time.sleep(BRIEF)
        asyncio.run(poll())


def test_a_loop_that_also_polls_something_else():
    wait_for_kms()
    with takes_real_time():
        os.path.exists("ready")
        wait_for_kms(BRIEF)


def test_a_sleep_without_a_request():
    with takes_real_time():
        for _ in range(2):
            time.sleep(BRIEF)


def test_a_sleep_while_a_foreign_child_runs():
    with takes_real_time(), subprocess.Popen(["cat"], stdin=subprocess.PIPE):
        wait_for_kms(BRIEF)


def test_a_sleep_while_a_thread_blocks_in_io():
    left, right = socket.socketpair()
    with left, right, takes_real_time(), ThreadPoolExecutor() as pool:
        pool.submit(left.recv, 1)
        wait_for_kms(BRIEF)
        right.send(b"x")


def test_a_sleep_while_a_task_reads_a_socket():
    async def main():
        reading = asyncio.ensure_future(asyncio.get_running_loop().sock_recv(left, 1))
        kms.list_keys()
        await asyncio.sleep(BRIEF)
        reading.cancel()

    left, right = socket.socketpair()
    left.setblocking(False)
    with left, right, takes_real_time():
        asyncio.run(main())


def test_a_sleep_with_an_alarm():
    with takes_real_time():
        signal.alarm(HOUR)
        wait_for_kms(BRIEF)
        signal.alarm(0)


def test_hand_offs_between_threads():
    async def in_pool():
        for _ in range(100):
            await asyncio.get_running_loop().run_in_executor(pool, int)

    with another_thread_waits_for_kms(), takes_real_time(), ThreadPoolExecutor(2) as pool:
        for _ in range(100):
            pool.submit(int).result()
            done = threading.Event()
            thread = threading.Thread(target=done.set)
            thread.start()
            done.wait()
            thread.join()
        asyncio.run(in_pool())
