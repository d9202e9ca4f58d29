"""Creates a multi-Region key with imported key material, and rotates it, over gRPC.

    pip install grpcio grpcio-tools cryptography
    meridian test --profile aws-typical -- python examples/rotate_grpc.py

It waits for each state with WatchKeySet, retries transient errors, and survives lost responses.
docs/guide/import-and-rotate.md explains the steps.
"""

import json
import os
import random
import sys
import time
import uuid
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import-untyped]

from wrapping import WRAPPING_ALGORITHM, WRAPPING_KEY_SPEC, wrap

sys.path.append(str(Path(__file__).resolve().parents[1] / "proto"))
messages, services = grpc.protos_and_services("meridian/v1/kms.proto")

REGIONS = ("us-east-1", "eu-west-1", "ap-southeast-2")
# KMS is eventually consistent: even after one request has seen a change, the next may miss it.
NOT_YET = ("NotFoundException", "KMSInvalidStateException")
MATERIAL_NOT_YET = ("IncorrectKeyMaterialException", *NOT_YET)
# How many listings must lack a key before CreateKey is sent again.
SEARCHES = 20
REQUEST_TIMEOUT_S = 10

SERVICE_CONFIG = {
    "methodConfig": [
        {
            "name": [{"service": "meridian.v1.KeyManagement"}],
            "retryPolicy": {
                "maxAttempts": 4,
                "initialBackoff": "0.1s",
                "maxBackoff": "2s",
                "backoffMultiplier": 2,
                "retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED"],
            },
        },
        # CreateKey is not idempotent, so it has no retry policy.
        {"name": [{"service": "meridian.v1.KeyManagement", "method": "CreateKey"}]},
    ]
}


def error_code(error: grpc.RpcError) -> str | None:
    """AWS's error code. A transport error has none."""
    return dict(error.trailing_metadata() or ()).get("x-amzn-errortype")


def is_transient(error: grpc.RpcError) -> bool:
    """Throttling, a server error, a timeout or a broken connection."""
    is_throttled = error_code(error) == "ThrottlingException"
    return is_throttled or error.code().name in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "INTERNAL")


def material_state(key_set: Any, material_id: str) -> str | None:
    return {it.key_material_id: it.key_material_state for it in key_set.materials}.get(material_id)


def connect() -> grpc.Channel:
    target = os.environ.get("MERIDIAN_GRPC_TARGET", "127.0.0.1:4599")
    return grpc.insecure_channel(target, [("grpc.service_config", json.dumps(SERVICE_CONFIG))])


class ImportedKeys:
    """Manages keys in these regions, the primary first. All its work shares one timeout."""

    def __init__(
        self, channel: grpc.Channel, regions: Sequence[str], timeout_s: float = 3600
    ) -> None:
        self.regions = regions
        self.primary, *self.replicas = regions
        self.deadline = time.monotonic() + timeout_s
        self.kms = services.KeyManagementStub(channel)
        self.key_sets = services.KeySetsStub(channel)

    def create(self) -> str:
        """Creates the primary key, and returns its ID."""
        # If the response is lost, the unique description identifies the key.
        description = f"Rotation example {uuid.uuid4()}"
        request = {"origin": "EXTERNAL", "multi_region": True, "description": description}
        backoff = self.backoff("CreateKey")
        while True:
            try:
                return str(self.send(self.primary, "CreateKey", request).key_metadata.key_id)
            except grpc.RpcError as error:
                if not is_transient(error):
                    raise
                if error_code(error) != "ThrottlingException" and (found := self.find(description)):
                    return found
                next(backoff)

    def replicate(self, key: str) -> None:
        """Replicates a key that has key material, and waits until the replicas can import it."""
        for region in self.replicas:
            try:
                self.call(self.primary, "ReplicateKey", key_id=key, replica_region=region)
            except grpc.RpcError as error:
                # A retry gets this error if only the response was lost.
                if error_code(error) != "AlreadyExistsException":
                    raise
        for region in self.replicas:
            # It becomes PendingImport, not Enabled.
            self.wait(region, key, lambda it: it.key_state != "Creating")

    def import_into_primary(self, key: str, material: bytes) -> str:
        """Imports the first or the next key material, and returns its ID."""
        try:
            return self.import_into(self.primary, key, material, "NEW_KEY_MATERIAL")
        except grpc.RpcError as error:
            # After a lost response, the material is no longer new. Importing it again gives its ID.
            if error_code(error) != "IncorrectKeyMaterialException":
                raise
            return self.import_into(self.primary, key, material, "EXISTING_KEY_MATERIAL")

    def import_into_replicas(self, key: str, material: bytes, material_id: str) -> None:
        for region in self.replicas:
            # A replica rejects the material until the primary has sent it the ID.
            self.wait(region, key, lambda it: material_state(it, material_id) is not None)
            self.import_into(region, key, material, "EXISTING_KEY_MATERIAL")

    def rotate(self, key: str, material_id: str) -> None:
        """Rotates to imported material, and waits until every region encrypts with it."""

        def is_acknowledged(key_set: Any) -> bool:
            if key_set.rotation_waits_for_regions:
                print("waiting for", ", ".join(key_set.rotation_waits_for_regions))
            return material_state(key_set, material_id) in ("PENDING_ROTATION", "CURRENT")

        backoff = self.backoff("RotateKeyOnDemand")
        while self.wait(self.primary, key, is_acknowledged).current_key_material_id != material_id:
            if self.start_rotation(key):
                break
            next(backoff)
        for region in self.regions:
            self.wait(region, key, lambda it: it.current_key_material_id == material_id)
            # The stream is never stale, so other requests can lag behind it.
            backoff = self.backoff(f"the rotation in {region}")
            while self.describe(region, key).current_key_material_id != material_id:
                next(backoff)

    def start_rotation(self, key: str) -> bool:
        try:
            self.call(self.primary, "RotateKeyOnDemand", retry_on=(), key_id=key)
        except grpc.RpcError as error:
            # After a lost response, the rotation may be running or finished. It cannot happen
            # twice, because it uses up the pending material.
            if error_code(error) in ("ConflictException", *NOT_YET):
                return False
            raise
        return True

    def import_into(self, region: str, key: str, material: bytes, import_type: str) -> str:
        parameters = self.call(
            region,
            "GetParametersForImport",
            key_id=key,
            wrapping_algorithm=WRAPPING_ALGORITHM,
            wrapping_key_spec=WRAPPING_KEY_SPEC,
        )
        # An import can miss the material's ID although a read has shown it.
        retry_on = MATERIAL_NOT_YET if import_type == "EXISTING_KEY_MATERIAL" else NOT_YET
        imported = self.call(
            region,
            "ImportKeyMaterial",
            retry_on,
            key_id=key,
            import_type=import_type,
            import_token=parameters.import_token,
            encrypted_key_material=wrap(material, parameters.public_key),
            expiration_model="KEY_MATERIAL_DOES_NOT_EXPIRE",
        )
        return str(imported.key_material_id)

    def describe(self, region: str, key: str) -> Any:
        return self.call(region, "DescribeKey", key_id=key).key_metadata

    def wait(self, region: str, key: str, is_ready: Callable[[Any], bool]) -> Any:
        """Returns the first KeySetState that is ready. Reopens the stream if it breaks."""
        request = messages.WatchKeySetRequest(key_id=key, wait_for_key=True)
        backoff = self.backoff(f"{key} in {region}")
        while True:
            stream = self.key_sets.WatchKeySet(
                request,
                metadata=[("x-meridian-region", region)],
                timeout=self.deadline - time.monotonic(),
            )
            try:
                for key_set in stream:
                    if key_set.deleted:
                        raise LookupError(f"{key} was deleted in {region}")
                    if is_ready(key_set):
                        return key_set
            except grpc.RpcError as error:
                if not is_transient(error):
                    raise
            finally:
                stream.cancel()
            next(backoff)

    def find(self, description: str) -> str | None:
        """Searches repeatedly, because ListKeys may not show a new key at once."""
        checked: set[str] = set()
        for _ in range(SEARCHES):
            for key in set(self.list_keys()) - checked:
                try:
                    described = self.call(self.primary, "DescribeKey", retry_on=(), key_id=key)
                except grpc.RpcError as error:
                    # A listed key may be someone else's, deleted, or not visible yet.
                    if error_code(error) in ("AccessDeniedException", "NotFoundException"):
                        continue
                    raise
                if described.key_metadata.description == description:
                    return key
                checked.add(key)
            time.sleep(0.5)
        return None

    def list_keys(self) -> Iterator[str]:
        page = self.call(self.primary, "ListKeys")
        while True:
            yield from (it.key_id for it in page.keys)
            if not page.truncated:
                return
            page = self.call(self.primary, "ListKeys", marker=page.next_marker)

    def call(
        self, region: str, operation: str, retry_on: Collection[str] = NOT_YET, **request: Any
    ) -> Any:
        """Sends a request until it succeeds. An outage can outlast the channel's own retries."""
        backoff = self.backoff(f"{operation} in {region}")
        while True:
            try:
                return self.send(region, operation, request)
            except grpc.RpcError as error:
                if not is_transient(error) and error_code(error) not in retry_on:
                    raise
                print(f"retrying {operation} in {region}: {error_code(error) or 'no response'}")
                next(backoff)

    def send(self, region: str, operation: str, request: dict[str, Any]) -> Any:
        return getattr(self.kms, operation)(
            getattr(messages, f"{operation}Request")(**request),
            metadata=[("x-meridian-region", region)],
            timeout=REQUEST_TIMEOUT_S,
        )

    def backoff(self, awaited: str) -> Iterator[None]:
        """Each `next` sleeps longer, with jitter, and raises TimeoutError after the deadline."""
        delay_s = 0.1
        while time.monotonic() < self.deadline:
            time.sleep(random.uniform(delay_s / 2, delay_s))
            delay_s = min(1.5 * delay_s, 2)
            yield
        raise TimeoutError(f"timed out waiting for {awaited}")


def main() -> None:
    with connect() as channel:
        keys = ImportedKeys(channel, REGIONS)
        key = keys.create()
        # In production, keep the key material: KMS cannot export it, and a new replica needs it.
        material = os.urandom(32)
        material_id = keys.import_into_primary(key, material)
        keys.replicate(key)
        keys.import_into_replicas(key, material, material_id)
        print(f"created {key}")
        old = keys.call(keys.primary, "Encrypt", key_id=key, plaintext=b"old data")

        material = os.urandom(32)
        material_id = keys.import_into_primary(key, material)
        keys.import_into_replicas(key, material, material_id)
        keys.rotate(key, material_id)
        print(f"rotated to {material_id}")
        new = keys.call(keys.primary, "Encrypt", key_id=key, plaintext=b"new data")

        # A stale read may miss the new material, or the key: then Decrypt denies access.
        retry_on = ("InvalidCiphertextException", "AccessDeniedException", *NOT_YET)
        for region in REGIONS:
            for blob in old.ciphertext_blob, new.ciphertext_blob:
                decrypted = keys.call(region, "Decrypt", retry_on, key_id=key, ciphertext_blob=blob)
                print(f"{region} decrypts {decrypted.plaintext.decode()}")


if __name__ == "__main__":
    main()
