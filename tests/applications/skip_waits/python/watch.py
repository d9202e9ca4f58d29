"""Watches a rotation with grpcio's `sync` or `aio` client, with a deadline of this many seconds."""

import asyncio
import os
import sys
from pathlib import Path

import grpc
from rotation import start_rotation

sys.path.append(str(Path(__file__).resolve().parents[4] / "proto"))
messages, services = grpc.protos_and_services("meridian/v1/kms.proto")
TARGET = os.environ["MERIDIAN_GRPC_TARGET"]
REGION = [("x-meridian-region", "us-east-1")]


def open_stream(channel, key, timeout):
    request = messages.WatchKeySetRequest(key_id=key)
    return services.KeySetsStub(channel).WatchKeySet(request, metadata=REGION, timeout=timeout)


def watch(key, old, timeout):
    with grpc.insecure_channel(TARGET) as channel:
        next(it for it in open_stream(channel, key, timeout) if it.current_key_material_id != old)


async def watch_async(key, old, timeout):
    async with grpc.aio.insecure_channel(TARGET) as channel:
        async for key_set in open_stream(channel, key, timeout):
            if key_set.current_key_material_id != old:
                return


if __name__ == "__main__":
    key, old = start_rotation()
    try:
        if sys.argv[1] == "aio":
            asyncio.run(watch_async(key, old, float(sys.argv[2])))
        else:
            watch(key, old, float(sys.argv[2]))
    except grpc.RpcError as error:
        raise TimeoutError(error.code().name) from None
