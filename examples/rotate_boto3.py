"""Creates a multi-Region key with imported key material, and rotates it, with boto3.

    pip install boto3 cryptography
    meridian test --profile aws-typical -- python examples/rotate_boto3.py

It waits for each state, retries transient errors, and survives lost responses.
docs/guide/import-and-rotate.md explains the steps.
"""

import os
import random
import time
import uuid
from collections.abc import Collection, Iterator, Sequence
from typing import Any

import boto3  # type: ignore[import-untyped]
from botocore import exceptions  # type: ignore[import-untyped]
from botocore.config import Config  # type: ignore[import-untyped]

from wrapping import WRAPPING_ALGORITHM, WRAPPING_KEY_SPEC, wrap

REGIONS = ("us-east-1", "eu-west-1", "ap-southeast-2")
# KMS is eventually consistent: even after one request has seen a change, the next may miss it.
NOT_YET = ("NotFoundException", "KMSInvalidStateException")
MATERIAL_NOT_YET = ("IncorrectKeyMaterialException", *NOT_YET)
# How many listings must lack a key before CreateKey is sent again.
SEARCHES = 20


def error_code(error: Exception) -> str | None:
    return error.response["Error"]["Code"] if isinstance(error, exceptions.ClientError) else None


def is_transient(error: Exception) -> bool:
    """Throttling, a server error, a timeout or a broken connection."""
    if isinstance(error, exceptions.ClientError):
        status: int = error.response["ResponseMetadata"]["HTTPStatusCode"]
        return status >= 500 or error_code(error) == "ThrottlingException"
    return isinstance(error, exceptions.ConnectionError | exceptions.HTTPClientError)


def connect(region: str, attempts: int) -> Any:
    retries = {"mode": "standard", "total_max_attempts": attempts}
    return boto3.client(
        "kms", region, config=Config(connect_timeout=5, read_timeout=10, retries=retries)
    )


class ImportedKeys:
    """Manages keys in these regions, the primary first. All its work shares one timeout."""

    def __init__(self, regions: Sequence[str], timeout_s: float = 3600) -> None:
        self.regions = regions
        self.primary, *self.replicas = regions
        self.deadline = time.monotonic() + timeout_s
        self.clients = {region: connect(region, attempts=3) for region in regions}

    def create(self) -> str:
        """Creates the primary key, and returns its ID."""
        # CreateKey is not idempotent, so the SDK must not retry it. If the response is lost,
        # the unique description identifies the key.
        kms = connect(self.primary, attempts=1)
        description = f"Rotation example {uuid.uuid4()}"
        backoff = self.backoff("CreateKey")
        while True:
            try:
                key = kms.create_key(Origin="EXTERNAL", MultiRegion=True, Description=description)
                return str(key["KeyMetadata"]["KeyId"])
            except Exception as error:
                if not is_transient(error):
                    raise
                if error_code(error) != "ThrottlingException" and (found := self.find(description)):
                    return found
                next(backoff)

    def replicate(self, key: str) -> None:
        """Replicates a key that has key material, and waits until the replicas can import it."""
        for region in self.replicas:
            try:
                self.call(self.primary, "replicate_key", KeyId=key, ReplicaRegion=region)
            except exceptions.ClientError as error:
                # A retry gets this error if only the response was lost.
                if error_code(error) != "AlreadyExistsException":
                    raise
        for region in self.replicas:
            backoff = self.backoff(f"the replica in {region}")
            # It becomes PendingImport, not Enabled.
            while self.describe(region, key)["KeyState"] == "Creating":
                next(backoff)

    def import_into_primary(self, key: str, material: bytes) -> str:
        """Imports the first or the next key material, and returns its ID."""
        try:
            return self.import_into(self.primary, key, material, "NEW_KEY_MATERIAL")
        except exceptions.ClientError as error:
            # After a lost response, the material is no longer new. Importing it again gives its ID.
            if error_code(error) != "IncorrectKeyMaterialException":
                raise
            return self.import_into(self.primary, key, material, "EXISTING_KEY_MATERIAL")

    def import_into_replicas(self, key: str, material: bytes, material_id: str) -> None:
        for region in self.replicas:
            # A replica rejects the material until the primary has sent it the ID.
            backoff = self.backoff(f"the material's ID in {region}")
            while self.material_state(region, key, material_id) is None:
                next(backoff)
            self.import_into(region, key, material, "EXISTING_KEY_MATERIAL")

    def rotate(self, key: str, material_id: str) -> None:
        """Rotates to imported material, and waits until every region encrypts with it."""
        backoff = self.backoff("every replica to acknowledge its import")
        while (state := self.material_state(self.primary, key, material_id)) != "CURRENT":
            if state == "PENDING_ROTATION" and self.start_rotation(key):
                break
            next(backoff)
        for region in self.regions:
            backoff = self.backoff(f"the rotation in {region}")
            while self.material_state(region, key, material_id) != "CURRENT":
                next(backoff)

    def start_rotation(self, key: str) -> bool:
        try:
            self.call(self.primary, "rotate_key_on_demand", retry_on=(), KeyId=key)
        except exceptions.ClientError as error:
            # After a lost response, the rotation may be running or finished. It cannot happen
            # twice, because it uses up the pending material.
            if error_code(error) in ("ConflictException", *NOT_YET):
                return False
            raise
        return True

    def import_into(self, region: str, key: str, material: bytes, import_type: str) -> str:
        parameters = self.call(
            region,
            "get_parameters_for_import",
            KeyId=key,
            WrappingAlgorithm=WRAPPING_ALGORITHM,
            WrappingKeySpec=WRAPPING_KEY_SPEC,
        )
        # An import can miss the material's ID although a read has shown it.
        retry_on = MATERIAL_NOT_YET if import_type == "EXISTING_KEY_MATERIAL" else NOT_YET
        imported = self.call(
            region,
            "import_key_material",
            retry_on,
            KeyId=key,
            ImportType=import_type,
            ImportToken=parameters["ImportToken"],
            EncryptedKeyMaterial=wrap(material, parameters["PublicKey"]),
            ExpirationModel="KEY_MATERIAL_DOES_NOT_EXPIRE",
        )
        return str(imported["KeyMaterialId"])

    def describe(self, region: str, key: str) -> Any:
        return self.call(region, "describe_key", KeyId=key)["KeyMetadata"]

    def material_state(self, region: str, key: str, material_id: str) -> str | None:
        # Without IncludeKeyMaterial, the list has only finished rotations.
        listed = self.paginate(
            region,
            "list_key_rotations",
            "Rotations",
            KeyId=key,
            IncludeKeyMaterial="ALL_KEY_MATERIAL",
        )
        states = {it["KeyMaterialId"]: it["KeyMaterialState"] for it in listed}
        return states.get(material_id)

    def find(self, description: str) -> str | None:
        """Searches repeatedly, because ListKeys may not show a new key at once."""
        checked: set[str] = set()
        for _ in range(SEARCHES):
            listed = self.paginate(self.primary, "list_keys", "Keys")
            for key in {it["KeyId"] for it in listed} - checked:
                try:
                    described = self.call(self.primary, "describe_key", retry_on=(), KeyId=key)
                except exceptions.ClientError as error:
                    # A listed key may be someone else's, deleted, or not visible yet.
                    if error_code(error) in ("AccessDeniedException", "NotFoundException"):
                        continue
                    raise
                if described["KeyMetadata"]["Description"] == description:
                    return str(key)
                checked.add(key)
            time.sleep(0.5)
        return None

    def paginate(self, region: str, operation: str, member: str, **request: Any) -> Iterator[Any]:
        page = self.call(region, operation, **request)
        while True:
            yield from page[member]
            if not page["Truncated"]:
                return
            page = self.call(region, operation, Marker=page["NextMarker"], **request)

    def call(
        self, region: str, operation: str, retry_on: Collection[str] = NOT_YET, **request: Any
    ) -> Any:
        """Sends a request until it succeeds. An outage can outlast the SDK's own retries."""
        backoff = self.backoff(f"{operation} in {region}")
        while True:
            try:
                return getattr(self.clients[region], operation)(**request)
            except Exception as error:
                if not is_transient(error) and error_code(error) not in retry_on:
                    raise
                print(f"retrying {operation} in {region}: {error_code(error) or 'no response'}")
                next(backoff)

    def backoff(self, awaited: str) -> Iterator[None]:
        """Each `next` sleeps longer, with jitter, and raises TimeoutError after the deadline."""
        delay_s = 0.1
        while time.monotonic() < self.deadline:
            time.sleep(random.uniform(delay_s / 2, delay_s))
            delay_s = min(1.5 * delay_s, 2)
            yield
        raise TimeoutError(f"timed out waiting for {awaited}")


def main() -> None:
    keys = ImportedKeys(REGIONS)
    key = keys.create()
    # In production, keep the key material: KMS cannot export it, and a new replica needs it.
    material = os.urandom(32)
    material_id = keys.import_into_primary(key, material)
    keys.replicate(key)
    keys.import_into_replicas(key, material, material_id)
    print(f"created {key}")
    old = keys.call(keys.primary, "encrypt", KeyId=key, Plaintext=b"old data")

    material = os.urandom(32)
    material_id = keys.import_into_primary(key, material)
    keys.import_into_replicas(key, material, material_id)
    keys.rotate(key, material_id)
    print(f"rotated to {material_id}")
    new = keys.call(keys.primary, "encrypt", KeyId=key, Plaintext=b"new data")

    # A stale read may miss the new material, or the key: then Decrypt denies access.
    retry_on = ("InvalidCiphertextException", "AccessDeniedException", *NOT_YET)
    for region in REGIONS:
        for blob in old["CiphertextBlob"], new["CiphertextBlob"]:
            decrypted = keys.call(region, "decrypt", retry_on, KeyId=key, CiphertextBlob=blob)
            print(f"{region} decrypts {decrypted['Plaintext'].decode()}")


if __name__ == "__main__":
    main()
