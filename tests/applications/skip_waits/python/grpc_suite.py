"""grpcio's clients with --skip-waits."""

import asyncio
import time

import grpc
import pytest
from measure import HOUR, takes
from rotation import kms
from watch import REGION, TARGET, messages, open_stream, services

LIST_KEYS = {"request": messages.ListKeysRequest(), "metadata": REGION, "timeout": 30}


@pytest.fixture
def key():
    return kms.create_key()["KeyMetadata"]["KeyId"]


def test_blocking_client(key):
    with takes(3 * HOUR), grpc.insecure_channel(TARGET) as channel:
        stream = open_stream(channel, key, HOUR)
        error = pytest.raises(grpc.RpcError, list, stream).value
        assert error.code() == grpc.StatusCode.DEADLINE_EXCEEDED
        list_keys = services.KeyManagementStub(channel).ListKeys
        list_keys(**LIST_KEYS)
        time.sleep(HOUR)
        future = list_keys.future(**LIST_KEYS)
        assert future.time_remaining() <= 30
        future.result()
        time.sleep(HOUR)


def test_asyncio_client(key):
    async def main():
        async with grpc.aio.insecure_channel(TARGET) as channel:
            stream = open_stream(channel, key, HOUR)
            with pytest.raises(grpc.RpcError) as raised:
                async for _ in stream:
                    pass
            assert raised.value.code() == await stream.code() == grpc.StatusCode.DEADLINE_EXCEEDED
            for _ in range(2):
                await services.KeyManagementStub(channel).ListKeys(**LIST_KEYS)
                await asyncio.sleep(HOUR)

    with takes(3 * HOUR):
        asyncio.run(main())
