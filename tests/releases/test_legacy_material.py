"""Key material that AWS rejects, and that releases up to 0.3.0 imported, keeps working.

`legacy-material.tar.xz` has the data directory of 1798fc5f's `up` with `FLAGS` and `SEED`, and its
responses to Decrypt and Verify."""

import json
import re
from base64 import b64decode
from pathlib import Path

import boto3
import pytest

from calls import import_material, key_state
from frozen import PROGRAM, SEEDS, check_reads, unpack
from processes import ACCOUNT, up

REGION = "cn-north-1"
FLAGS = (
    f"--regions={REGION},cn-northwest-1",
    "--nodes-per-region=1",
    f"--default-account={ACCOUNT}",
)
SEED = SEEDS / "legacy-material.yaml"


@pytest.mark.parametrize("is_stored", [True, False], ids=["data directory", "seed file"])
def test_it_opens_and_can_be_imported_again(tmp_path: Path, is_stored: bool) -> None:
    reads = json.loads((unpack("1798fc5f", "legacy-material", tmp_path) / "reads.json").read_text())
    source = ["--data-dir=data"] if is_stored else ["--ephemeral", f"--seed-file={SEED}"]
    with up(PROGRAM, tmp_path, *FLAGS, *source) as cluster:
        check_reads(cluster, reads)
        credentials = {"aws_access_key_id": ACCOUNT, "aws_secret_access_key": "any"}
        kms = boto3.client("kms", REGION, endpoint_url=cluster.endpoint, **credentials)

        def delete_material(alias: str) -> str:
            key = kms.describe_key(KeyId=f"alias/{alias}")["KeyMetadata"]["KeyId"]
            kms.delete_imported_key_material(KeyId=key)
            assert key_state(kms, key) == "PendingImport"
            return key

        (tmp_path / "material").write_bytes(bytes(range(32)))
        cluster.command("key", "import", delete_material("china"), "--again", "--material=material")
        cluster.command("key", "rotate", "china", "--new-material=random")
        private_key = b64decode(SEED.read_text().partition("bytes: |")[2])
        key = delete_material("explicit-curve")
        import_material(kms, key, private_key, algorithm="RSA_AES_KEY_WRAP_SHA_256")
        check_reads(cluster, reads)
    warnings = re.findall("AWS would reject key material", (tmp_path / "up-errors.log").read_text())
    assert len(warnings) == (0 if is_stored else 2)
