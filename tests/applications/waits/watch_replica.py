"""Waits for a replica key: watch_replica.py PROTO_DIRECTORY sync|aio TIMEOUT_SECONDS.

Only the service config has the deadline, and grpcio does not send that to the server.
"""

import asyncio
import json
import os
import sys

import grpc

sys.path.append(sys.argv[1])
kms, services = grpc.protos_and_services("meridian/v1/kms.proto")
US, EU = [("x-meridian-region", "us-east-1")], [("x-meridian-region", "eu-west-1")]
config = {"methodConfig": [{"name": [{}], "timeout": f"{sys.argv[3]}s"}]}
options = [("grpc.service_config", json.dumps(config))]
channel = grpc.insecure_channel(os.environ["MERIDIAN_GRPC_TARGET"], options)
client, key_sets = services.KeyManagementStub(channel), services.KeySetsStub(channel)

key = client.CreateKey(kms.CreateKeyRequest(multi_region=True), metadata=US).key_metadata.key_id
client.ReplicateKey(kms.ReplicateKeyRequest(key_id=key, replica_region="eu-west-1"), metadata=US)
request = kms.WatchKeySetRequest(key_id=key, wait_for_key=True)


async def is_enabled():
    async with grpc.aio.insecure_channel(os.environ["MERIDIAN_GRPC_TARGET"], options) as channel:
        async for state in services.KeySetsStub(channel).WatchKeySet(request, metadata=EU):
            if state.key_state == "Enabled":
                return True
    return False


if sys.argv[2] == "aio":
    assert asyncio.run(is_enabled())
else:
    assert any(it.key_state == "Enabled" for it in key_sets.WatchKeySet(request, metadata=EU))
