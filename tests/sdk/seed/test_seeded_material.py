"""The same key ID with the same seeded material is the same key in every cluster.

Each archive in seeded_by/ was made by the release that names it, with `seed()` as the seed:
`data/` is its data directory, and `expected.json` has a ciphertext and the material ID of each key.
In these releases the ID depended on the cluster. tests/releases has the seeded keys of later ones.
"""

import base64
import json
import tarfile
from pathlib import Path

import boto3
import pytest

from archives import extract
from calls import current_material, encrypt, import_material, materials, refused
from cluster import ACCOUNT, EU, US, Cluster, started

SINGLE, SINGLE_EXTERNAL = (f"{n:08x}-12ab-34cd-56ef-1234567890ab" for n in (1, 2))
MULTI, MULTI_EXTERNAL, WITHOUT_MATERIAL = (f"mrk-{n:032x}" for n in (3, 4, 5))
KEYS = {SINGLE: [US], SINGLE_EXTERNAL: [US], MULTI: [US, EU], MULTI_EXTERNAL: [US, EU]}
EXTERNAL = (SINGLE_EXTERNAL, MULTI_EXTERNAL)
MATERIAL = bytes(range(32))
PLAINTEXT = b"a fixture"
ARCHIVES = Path(__file__).with_name("seeded_by")


def seed(material=MATERIAL):
    keys = [
        {
            "id": key,
            "account": ACCOUNT,
            "region": US,
            "replicas": regions[1:],
            "origin": "EXTERNAL" if key in EXTERNAL else "AWS_KMS",
            "materials": [{"bytes": base64.b64encode(material).decode()}],
        }
        for key, regions in KEYS.items()
    ]
    empty = {"id": WITHOUT_MATERIAL, "account": ACCOUNT, "region": US, "origin": "EXTERNAL"}
    return {"version": 1, "keys": [*keys, empty]}


def seeded(directory, material=MATERIAL, data=None):
    file = directory / "seed.json"
    file.write_text(json.dumps(seed(material)))
    return started(Cluster(directory, (US, EU), 1, seed=file, data=data))


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    with seeded(tmp_path_factory.mktemp("one")) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def other(tmp_path_factory):
    with seeded(tmp_path_factory.mktemp("other")) as cluster:
        yield cluster


def check_decrypts(cluster, key, ciphertext, material_id):
    for region in KEYS[key]:
        answer = cluster.kms(region).decrypt(CiphertextBlob=ciphertext)
        assert (answer["Plaintext"], answer["KeyMaterialId"]) == (PLAINTEXT, material_id)


def check_reimport_keeps_the_id(cluster, key, material_id):
    for region in KEYS[key]:
        kms = cluster.kms(region)
        kms.delete_imported_key_material(KeyId=key)
        assert import_material(kms, key, MATERIAL)["KeyMaterialId"] == material_id


@pytest.mark.parametrize("key", KEYS)
def test_a_ciphertext_decrypts_in_another_cluster_with_the_same_material_id(one, other, key):
    ciphertext = encrypt(one.kms(US), key, PLAINTEXT)
    check_decrypts(other, key, ciphertext, current_material(one.kms(US), key))


def test_the_id_of_seeded_material_never_changes(one):
    """HMAC-SHA-256 under 32 zero bytes, of the purpose, key ID and bytes, each after its length."""
    assert current_material(one.kms(US), SINGLE) == (
        "11bc55b75a782d8efde42f74e8ca7604d431d12e6ec41c723422a541bdd8abc4"
    )


def test_other_bytes_and_an_altered_material_id_do_not_decrypt(one, tmp_path):
    ciphertext = encrypt(one.kms(US), SINGLE, PLAINTEXT)
    altered = bytearray(ciphertext)
    altered[10] ^= 1
    with refused("InvalidCiphertextException"):
        one.kms(US).decrypt(CiphertextBlob=bytes(altered))
    with seeded(tmp_path, bytes(32)) as cluster, refused("InvalidCiphertextException"):
        cluster.kms(US).decrypt(CiphertextBlob=ciphertext)


def test_a_client_imports_seeded_material_again(one):
    material_id = current_material(one.kms(US), MULTI_EXTERNAL)
    check_reimport_keeps_the_id(one, MULTI_EXTERNAL, material_id)
    with refused("IncorrectKeyMaterialException"):
        import_material(one.kms(US), MULTI_EXTERNAL, MATERIAL, ImportType="NEW_KEY_MATERIAL")


def test_the_id_of_material_that_a_client_imports_depends_on_the_cluster(one, other):
    here, there = (import_material(it.kms(US), WITHOUT_MATERIAL, MATERIAL) for it in (one, other))
    assert here["KeyMaterialId"] != there["KeyMaterialId"]


def test_another_cluster_with_the_same_seed_cannot_read_a_session_token(one, other):
    def sts(cluster, key, secret, token=None):
        keys = {"aws_access_key_id": key, "aws_secret_access_key": secret}
        return boto3.client(
            "sts", US, endpoint_url=cluster.endpoint, aws_session_token=token, **keys
        )

    session = sts(one, ACCOUNT, "any").get_session_token()["Credentials"]
    credentials = [session[it] for it in ("AccessKeyId", "SecretAccessKey", "SessionToken")]
    accounts = [sts(it, *credentials).get_caller_identity()["Account"] for it in (one, other)]
    assert accounts == [ACCOUNT, "000000000000"]


@pytest.mark.parametrize("release", [pytest.param("6ab203b", marks=pytest.mark.slow), "909de28"])
def test_data_that_a_release_seeded_keeps_its_ids_and_shares_ciphertexts(release, one, tmp_path):
    with tarfile.open(ARCHIVES / f"{release}.tar.xz") as archive:
        extract(archive, tmp_path)
    expected = json.loads((tmp_path / "expected.json").read_text())
    with seeded(tmp_path, data=tmp_path / "data") as old:
        for key in KEYS:
            old_id, new_id = expected[key]["material_id"], current_material(one.kms(US), key)
            assert old_id != new_id
            assert [it["KeyMaterialId"] for it in materials(old.kms(US), key)] == [old_id]
            ciphertext = base64.b64decode(expected[key]["ciphertext"])
            check_decrypts(old, key, ciphertext, old_id)
            check_decrypts(one, key, ciphertext, new_id)
            check_decrypts(old, key, encrypt(one.kms(US), key, PLAINTEXT), old_id)
        check_reimport_keeps_the_id(old, MULTI_EXTERNAL, expected[MULTI_EXTERNAL]["material_id"])
