"""A project with the mistakes that `meridian hunt` finds, and the parts of a hunt's output that
users keep or parse. A fixture has its own copy of the project."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

from processes import Json
from surface import fields, pick

APPLICATION = """\
import os

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

KEY = os.environ["MERIDIAN_KEY_GENERATED"]
us, eu = (boto3.client("kms", it) for it in ("us-east-1", "eu-west-1"))
once = Config(read_timeout=1, retries={"total_max_attempts": 1})
impatient = boto3.client("kms", "us-east-1", config=once)


class Tenants:
    def create(self):
        key = us.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
        us.describe_key(KeyId=key)
        us.replicate_key(KeyId=key, ReplicaRegion="eu-west-1")
        eu.encrypt(KeyId=key, Plaintext=b"1")


def data_key():
    material = us.generate_data_key(KeyId=KEY, KeySpec="AES_256")["KeyMaterialId"]
    assert us.describe_key(KeyId=KEY)["KeyMetadata"]["CurrentKeyMaterialId"] == material


def nonce():
    try:
        response = us.generate_random(NumberOfBytes=8)
    except ClientError:
        response = None
    return response["Plaintext"]


def keys():
    return impatient.list_keys()
"""

# An ID also depends on whether the request is in application code, a test or a fixture.
TESTS = """\
import pytest

import app


@pytest.fixture
def alias():
    app.us.create_alias(AliasName="alias/fixture", TargetKeyId=app.KEY)


def test_tenant():
    app.Tenants().create()


def test_data_key():
    app.data_key()


def test_nonce():
    app.nonce()


def test_keys(alias):
    app.keys()


def test_without_the_application():
    key = app.us.create_key()["KeyMetadata"]["KeyId"]
    app.us.get_key_policy(KeyId=key)
"""

SEED = """\
version: 1
keys:
  - id: mrk-000000000000000000000000000000a1
    account: "000000000000"
    region: us-east-1
    replicas: [eu-west-1]
    aliases: [alias/generated]
"""

FILES = {"app.py": APPLICATION, "test_app.py": TESTS, "seed.yaml": SEED, "pytest.ini": ""}
HUNT = (
    "meridian hunt --budget=1h --seed-file=seed.yaml --baseline=baseline.txt --output=json "
    "--sarif=hunt.sarif --junit=hunt.xml {flags} -- python -m pytest -p no:cacheprovider {tests}"
)


def shell(program: Path, project: Path, line: str) -> subprocess.CompletedProcess[str]:
    """Runs a command line that names `meridian` and `python` without their paths."""
    environment = {k: v for k, v in os.environ.items() if not k.startswith("PYTEST_")} | {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    command = ["sh", "-c", f'meridian() {{ exec "$0" "$@"; }}; {line}', str(program)]
    return subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True)


def hunt(program: Path, project: Path, flags: str = "", tests: str = "") -> Json:
    finished = shell(program, project, HUNT.format(flags=flags, tests=tests))
    assert finished.returncode in (0, 1), finished.stderr
    document = json.loads(finished.stdout)
    findings = document["findings"] + document["warnings"]
    sarif = json.loads((project / "hunt.sarif").read_text())
    elements = ElementTree.parse(project / "hunt.xml").iter()
    return {
        "exit code": finished.returncode,
        "status": document["status"],
        "findings": {
            name: pick(it, "severity kind test location accepted")
            for it in findings
            for name in (it["id"], *it.get("aliases", []))
        },
        "again": {it["id"]: it["again"] for it in findings},
        "json": fields(document),
        "sarif": fields(sarif),
        "junit": fields([{it.tag: it.attrib} for it in elements]),
    }
