"""AWS's requirements for imported key material, and the tools that have to meet them."""

import json
import re
import subprocess
from base64 import b64decode, b64encode
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from asymmetric import SIGNING, new_key
from calls import create_key, import_material, key_state, refused
from cluster import Cluster, binary, started
from key_commands import KeyCommands
from programs import program

BEIJING, NINGXIA = CHINA = ("cn-north-1", "cn-northwest-1")
AES_WRAP = "RSA_AES_KEY_WRAP_SHA_256"
CURVES = {
    "ECC_NIST_P256": "prime256v1",
    "ECC_NIST_P384": "secp384r1",
    "ECC_NIST_P521": "secp521r1",
    "ECC_SECG_P256K1": "secp256k1",
}


@pytest.fixture
def keys(tmp_path: Path) -> Iterator[KeyCommands]:
    with started(Cluster(tmp_path, CHINA, 1)) as cluster:
        yield KeyCommands(cluster, tmp_path)


def openssl(command: str, stdin: bytes = b"") -> bytes:
    return subprocess.check_output([program("openssl"), *command.split()], input=stdin)


def pkcs8(pem: bytes) -> bytes:
    return openssl("pkcs8 -topk8 -nocrypt -outform DER", pem)


def element(tag: int, content: bytes) -> bytes:
    """A DER element of at least 256 bytes."""
    return bytes([tag, 0x82]) + len(content).to_bytes(2) + content


@pytest.mark.parametrize("spec", CURVES)
def test_a_private_key_must_name_its_curve(kms: Any, spec: str) -> None:
    key = new_key(kms, spec, SIGNING, Origin="EXTERNAL")
    pem = openssl(f"ecparam -name {CURVES[spec]} -genkey -noout -param_enc explicit")
    explicit, named = pkcs8(pem), pkcs8(openssl("pkey -ec_param_enc named_curve", pem))
    indefinite_length = b"\x30\x80" + explicit[4:] + b"\0\0"
    version_and_algorithm = named[3 : 8 + named[7]]
    sec1 = openssl("ec -outform DER", pem)
    explicit_inside = element(0x30, version_and_algorithm + element(0x04, sec1))
    for material in (explicit, indefinite_length, explicit_inside):
        with refused("InvalidCiphertextException", ""):
            import_material(kms, key, material, algorithm=AES_WRAP)
    import_material(kms, key, named, algorithm=AES_WRAP)
    assert key_state(kms, key) == "Enabled"


def test_an_rsa_key_must_have_two_primes(kms: Any) -> None:
    key = new_key(kms, "RSA_2048", SIGNING, Origin="EXTERNAL")
    with refused("InvalidCiphertextException", ""):
        import_material(kms, key, pkcs8(openssl("genrsa -primes 3 2048")), algorithm=AES_WRAP)


def test_symmetric_material_is_16_bytes_only_in_china(kms: Any, keys: KeyCommands) -> None:
    for client, right, wrong in ((kms, 32, 16), (keys.kms(BEIJING), 16, 32)):
        key = create_key(client, Origin="EXTERNAL")["KeyId"]
        for byte in (b"a", b"b"):
            for length in (wrong, right - 1, right + 1):
                with refused("InvalidCiphertextException", ""):
                    import_material(client, key, byte * length, ImportType="NEW_KEY_MATERIAL")
            import_material(client, key, byte * right, ImportType="NEW_KEY_MATERIAL")


def test_the_key_commands_use_16_bytes_in_china(keys: KeyCommands, tmp_path: Path) -> None:
    create = f"create --region {BEIJING} --replicate-to {NINGXIA} --origin external --material"
    (tmp_path / "long").write_bytes(bytes(32))
    assert "exactly 16 raw bytes" in keys.error(f"{create} long")["text"]
    assert keys.run("list")["keys"] == []
    keys.run(f"{create} long --spec HMAC_256 --usage GENERATE_VERIFY_MAC")
    keys.run(f"{create} random --alias pay")
    old = keys.encrypt(BEIJING)
    assert "16 in China" in keys.error("rotate pay --new-material long")["hint"]
    keys.run("rotate pay --new-material random")
    keys.run(f"import pay --random --save next --region {BEIJING}")
    keys.run("import pay --again --material next")
    assert (tmp_path / "next").stat().st_size == 16
    for ciphertext in (old, keys.encrypt(NINGXIA)):
        keys.assert_decrypts(ciphertext, CHINA)


def test_seed_import_writes_16_bytes_in_china(keys: KeyCommands, tmp_path: Path) -> None:
    key = keys.run(f"create --region {BEIJING} --origin external --material random")["key_id"]
    described = {"KeyMetadata": keys.kms(BEIJING).describe_key(KeyId=key)["KeyMetadata"]}
    (tmp_path / "key.json").write_text(json.dumps(described, default=lambda it: it.isoformat()))
    command = [binary(), "seed", "import", "key.json"]
    seed = subprocess.check_output(command, cwd=tmp_path, text=True)
    assert [len(b64decode(it)) for it in re.findall('bytes: "(.*)"', seed)] == [16]


@pytest.mark.parametrize("flags", [[], ["--simulate"]], ids=["live", "simulated"])
def test_scenarios_and_seed_files_import_in_china(tmp_path: Path, flags: list[str]) -> None:
    key = {"origin": "EXTERNAL", "region": BEIJING, "replicas": [NINGXIA]}
    seeded = key | {"name": "seeded", "materials": [{"bytes": b64encode(bytes(16)).decode()}]}
    scenario = {
        "version": 4,
        "name": "china",
        "topology": {"regions": CHINA},
        "keys": [key | {"name": "own", "materials": [1]}],
        "timeline": [
            {
                "step": f"{name}-{kind}",
                "when": {"key": name, "in": [region], "material": known},
                "region": region,
                "call": {"import": {"key": name, "material": 2, "as": kind}},
            }
            for name in ("own", "seeded")
            for region, known, kind in ((BEIJING, 1, "new"), (NINGXIA, 2, "existing"))
        ],
    }
    (tmp_path / "seed.yaml").write_text(json.dumps({"version": 4, "keys": [seeded]}))
    (tmp_path / "china.yaml").write_text(json.dumps(scenario))
    command = [binary(), "scenario", "run", "china.yaml", "--seed-file=seed.yaml", *flags]
    subprocess.run(command, cwd=tmp_path, check=True)
