import os

import keys
import kms_helpers as kms
import pytest
import records


@pytest.fixture
def material() -> bytes:
    return os.urandom(32)


@pytest.fixture
def key_id(material: bytes) -> str:
    return keys.provision("billing", material)


def test_round_trip(key_id: str) -> None:
    blob = records.encrypt(key_id, "tenant-1", b"invoice")
    assert records.decrypt(key_id, "tenant-1", blob) == b"invoice"


def test_records_move_between_regions(key_id: str) -> None:
    blob = records.encrypt(key_id, "tenant-1", b"invoice", "eu-west-1")
    assert records.decrypt(key_id, "tenant-1", blob, "us-east-1") == b"invoice"


def test_rotation_keeps_old_records_readable(key_id: str) -> None:
    blob = records.encrypt(key_id, "tenant-1", b"invoice")
    material_id = keys.rotate(key_id, os.urandom(32))
    for region in kms.REGIONS:
        assert keys.describe(region, key_id)["CurrentKeyMaterialId"] == material_id
        assert records.decrypt(key_id, "tenant-1", blob, region) == b"invoice"


def test_inventory(key_id: str, material: bytes) -> None:
    new_material = os.urandom(32)
    keys.rotate(key_id, new_material)
    expected = {keys.fingerprint(material), keys.fingerprint(new_material)}
    assert keys.material_inventory(key_id) == expected


def test_suspend(key_id: str) -> None:
    keys.suspend(key_id)
    for region in kms.REGIONS:
        keys.wait_for(region, key_id, "KeyState", "Disabled")
