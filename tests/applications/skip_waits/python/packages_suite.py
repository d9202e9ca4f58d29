"""Other packages with --skip-waits."""

import asyncio
import pickle
import queue
import socket
import time
from datetime import date, datetime
from os import stat

import cloudpickle
import freezegun
import pydantic
import pytest
import time_machine
from aiobotocore.session import get_session
from measure import HOUR, takes, takes_real_time, wait_for_kms
from rotation import kms


class Record(pydantic.BaseModel, strict=True, validate_default=True):
    created: datetime = pydantic.Field(default_factory=datetime.now)
    seconds: float = pydantic.Field(default_factory=time.time)


def test_freezegun():
    with takes(HOUR), freezegun.freeze_time("2020-01-01"):
        wait_for_kms()
        assert (datetime.now(), time.time()) == (datetime(2020, 1, 1), 1577836800)


def test_time_machine():
    with takes(2 * HOUR):
        wait_for_kms()
        with time_machine.travel(1000.0, tick=False):
            wait_for_kms(0.05)
            assert datetime.now().timestamp() == time.time() == 1000
        wait_for_kms()


def test_pydantic():
    first = Record()
    wait_for_kms()
    assert Record().created.timestamp() - first.seconds >= HOUR


def test_aiobotocore():
    async def poll():
        async with get_session().create_client("kms", "us-east-1") as kms:
            for _ in range(3):
                await kms.list_keys()
                await asyncio.sleep(HOUR)

    with takes(3 * HOUR):
        asyncio.run(poll())


@pytest.mark.parametrize(
    "patched", [datetime.now, date.today, time.time, stat, socket.socket.recv, queue.SimpleQueue]
)
def test_cloudpickle(patched):
    data = cloudpickle.dumps(patched)
    assert pickle.loads(data) == patched
    assert b"meridian" not in data


def test_pyfakefs(fs):
    fs.create_file("/only/fake", contents="abc")
    assert stat("/only/fake").st_size == 3


def test_uvloop():
    async def time_out():
        wait_for_kms(0.05)
        async with asyncio.timeout_at(time.monotonic() + 0.05):
            await asyncio.sleep(10)

    wait_for_kms()
    # Servers import it late, when time may already have jumped.
    import uvloop

    with takes_real_time(), pytest.raises(TimeoutError):
        uvloop.run(time_out())
    kms.list_keys()
    with takes(HOUR):
        time.sleep(HOUR)
