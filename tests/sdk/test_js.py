"""The SDKs for JavaScript, unmodified: AWS's own, by js/kms.test.cjs, which Node's own
test runner runs, and the AWS Encryption SDK."""

import subprocess
from pathlib import Path

import pytest

from cluster import EU, US
from key_set import KeySet
from programs import environment, node_modules, program

JS = Path(__file__).with_name("js")


def node(cluster, *arguments: str, given: bytes = b"") -> bytes:
    """What Node.js prints, with the packages within its reach."""
    finished = subprocess.run(
        [program("node"), *arguments],
        env=environment(cluster, MERIDIAN_ENDPOINT=cluster.endpoint, NODE_PATH=str(node_modules())),
        input=given,
        capture_output=True,
        timeout=120,
    )
    assert finished.returncode == 0, (finished.stdout + finished.stderr).decode()
    return finished.stdout


def test_the_sdk_for_javascript(cluster):
    printed = node(cluster, "--test", "--test-reporter=spec", str(JS / "kms.test.cjs"))
    assert b"pass 2" in printed, printed.decode()


@pytest.mark.slow
def test_the_encryption_sdk_for_javascript(cluster):
    """What it encrypts before and after a rotation is read in every region."""
    keys = KeySet(cluster, US, EU)

    def message(action: str, region: str, given: bytes) -> bytes:
        return node(cluster, str(JS / "message.cjs"), action, keys.arn(region), given=given)

    before = message("encrypt", US, b"a secret")
    keys.rotate_to_new_material()
    after = message("encrypt", EU, b"a secret")
    for encrypted in (before, after):
        for region in (US, EU):
            assert message("decrypt", region, encrypted) == b"a secret"
