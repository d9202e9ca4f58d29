"""Lifecycle of a multi-Region key. Callers keep their own durable copy of all key material."""

import hashlib
import time
import uuid
from collections.abc import Collection
from contextlib import suppress
from typing import Any

import kms_helpers as kms
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa


def describe(region: str, key_id: str) -> Any:
    return kms.call(region, "describe_key", KeyId=key_id)["KeyMetadata"]


def wait_for(region: str, key_id: str, field: str, value: str) -> None:
    kms.poll(lambda: describe(region, key_id).get(field) == value, f"{field}={value} in {region}")


def find_key(description: str) -> str | None:
    for key in kms.list_all(kms.PRIMARY, "list_keys", "Keys"):
        try:
            if describe(kms.PRIMARY, key["KeyId"])["Description"] == description:
                return str(key["KeyId"])
        except kms.AWS_ERRORS as error:
            if kms.error_code(error) != "AccessDeniedException":
                raise
    return None


def create_primary(name: str) -> str:
    description = f"{name} ({uuid.uuid4()})"
    params = {"Description": description, "Origin": "EXTERNAL", "MultiRegion": True}
    failures = 0
    while True:
        try:
            return str(kms.client(kms.PRIMARY).create_key(**params)["KeyMetadata"]["KeyId"])
        except kms.AWS_ERRORS as error:
            if not kms.is_transient(error):
                raise
            if kms.error_code(error) != "ThrottlingException":
                with suppress(TimeoutError):
                    return str(kms.poll(lambda: find_key(description), "the new key"))
            failures += 1
            if failures >= 50:
                raise
            time.sleep(min(2**failures, 20))


def create_replica(region: str, key_id: str) -> None:
    try:
        kms.call(kms.PRIMARY, "replicate_key", kms.NOT_READY, KeyId=key_id, ReplicaRegion=region)
    except kms.AWS_ERRORS as error:
        if kms.error_code(error) != "AlreadyExistsException":
            raise
    wait_for(region, key_id, "KeyState", "PendingImport")


def fingerprint(material: bytes) -> str:
    return hashlib.sha256(b"byok-label:" + material).hexdigest()


def upload(region: str, key_id: str, material: bytes, kind: str, also: Collection[str]) -> str:
    """Wrap and import key material, and return its ID."""

    def attempt() -> Any:
        params = kms.call(
            region,
            "get_parameters_for_import",
            kms.NOT_READY,
            KeyId=key_id,
            WrappingAlgorithm="RSAES_OAEP_SHA_256",
            WrappingKeySpec="RSA_2048",
        )
        public_key = serialization.load_der_public_key(params["PublicKey"])
        if not isinstance(public_key, rsa.RSAPublicKey):
            raise TypeError("expected an RSA wrapping key")
        oaep = padding.OAEP(padding.MGF1(hashes.SHA256()), hashes.SHA256(), None)
        label = {"KeyMaterialDescription": fingerprint(material)} if region == kms.PRIMARY else {}
        return kms.client(region).import_key_material(
            KeyId=key_id,
            ImportToken=params["ImportToken"],
            EncryptedKeyMaterial=public_key.encrypt(material, oaep),
            ExpirationModel="KEY_MATERIAL_DOES_NOT_EXPIRE",
            ImportType=kind,
            **label,
        )

    return str(kms.retry(attempt, (*also, "ExpiredImportTokenException"))["KeyMaterialId"])


def find_material(key_id: str, material: bytes) -> str | None:
    params = {"KeyId": key_id, "IncludeKeyMaterial": "ALL_KEY_MATERIAL"}
    for entry in kms.list_all(kms.PRIMARY, "list_key_rotations", "Rotations", **params):
        matches = entry.get("KeyMaterialDescription") == fingerprint(material)
        if matches and entry["ImportState"] == "IMPORTED":
            return str(entry["KeyMaterialId"])
    return None


def import_into_primary(key_id: str, material: bytes) -> str:
    def attempt() -> str:
        return find_material(key_id, material) or upload(
            kms.PRIMARY, key_id, material, "NEW_KEY_MATERIAL", kms.NOT_VISIBLE
        )

    return str(kms.retry(attempt, (*kms.NOT_READY, "IncorrectKeyMaterialException")))


def import_into_replica(region: str, key_id: str, material: bytes) -> None:
    codes = (*kms.NOT_READY, "IncorrectKeyMaterialException")
    upload(region, key_id, material, "EXISTING_KEY_MATERIAL", codes)


def provision(name: str, material: bytes) -> str:
    """Create a key that is enabled in every Region, and return its ID."""
    key_id = create_primary(name)
    import_into_primary(key_id, material)
    wait_for(kms.PRIMARY, key_id, "KeyState", "Enabled")
    for region in kms.REPLICAS:
        create_replica(region, key_id)
        import_into_replica(region, key_id, material)
        wait_for(region, key_id, "KeyState", "Enabled")
    return key_id


def start_rotation(key_id: str, material_id: str) -> None:
    def attempt() -> None:
        status = kms.call(kms.PRIMARY, "get_key_rotation_status", KeyId=key_id)
        if describe(kms.PRIMARY, key_id).get("CurrentKeyMaterialId") == material_id:
            return
        if status.get("OnDemandRotationStartDate"):
            with suppress(TimeoutError):
                wait_for(kms.PRIMARY, key_id, "CurrentKeyMaterialId", material_id)
                return
        kms.client(kms.PRIMARY).rotate_key_on_demand(KeyId=key_id)

    kms.retry(attempt, (*kms.NOT_READY, "ConflictException"))


def wait_for_rotation(key_id: str, material_id: str) -> None:
    for region in kms.REGIONS:
        wait_for(region, key_id, "CurrentKeyMaterialId", material_id)


def rotate(key_id: str, material: bytes) -> str:
    """Make new material current in every Region, and return its ID."""
    material_id = import_into_primary(key_id, material)
    for region in kms.REPLICAS:
        import_into_replica(region, key_id, material)
    start_rotation(key_id, material_id)
    wait_for_rotation(key_id, material_id)
    return material_id


def material_inventory(key_id: str) -> set[str]:
    """Return the fingerprints of the material that the caller has to keep."""
    params = {"KeyId": key_id, "IncludeKeyMaterial": "ALL_KEY_MATERIAL"}
    entries = kms.list_all(kms.PRIMARY, "list_key_rotations", "Rotations", **params)
    return {entry.get("KeyMaterialDescription", entry["KeyMaterialId"]) for entry in entries}


def suspend(key_id: str) -> None:
    """Disable the key in every Region. The change takes a short time to propagate."""
    errors: list[Exception] = []
    for region in kms.REGIONS:
        try:
            kms.call(region, "disable_key", kms.NOT_READY, KeyId=key_id)
        except kms.AWS_ERRORS as error:
            errors.append(error)
    if errors:
        raise errors[0]
