"""HashiCorp Vault, unmodified: a key of Meridian unseals it when it starts."""

import json
import subprocess
from contextlib import contextmanager

import pytest

from calls import eventually
from cluster import EU, US
from key_set import KeySet
from launcher import STOP_S
from programs import environment, output, program

pytestmark = pytest.mark.slow

CONFIGURATION = """
disable_mlock = true
storage "file" {{ path = "data" }}
listener "unix" {{ address = "vault.sock" }}
seal "awskms" {{
  endpoint = "{endpoint}"
  region = "{region}"
  kms_key_id = "{key_id}"
}}
"""
# What its log says of a new server, and of one that has unsealed itself.
STARTED, UNSEALED = "Vault server started", "unsealed with stored key"


class Vault:
    """One server with its data, which can be started in every region of the key."""

    def __init__(self, keys: KeySet, directory) -> None:
        self.keys = keys
        self.directory = directory
        self.environment = environment(keys.cluster, VAULT_ADDR="unix://vault.sock")

    @contextmanager
    def started(self, region: str, state: str):
        """It runs in the block, once its log says this."""
        configuration = CONFIGURATION.format(
            endpoint=self.keys.cluster.endpoint, region=region, key_id=self.keys.key_id
        )
        (self.directory / "vault.hcl").write_text(configuration)
        command = [program("vault"), "server", "-config=vault.hcl"]
        log = self.directory / "log"
        with log.open("w") as out:
            server = subprocess.Popen(
                command, cwd=self.directory, env=self.environment, stdout=out, stderr=out
            )
        try:
            eventually(log.read_text, lambda text: state in text)
            yield
        finally:
            server.terminate()
            server.wait(STOP_S)

    def call(self, *arguments: str) -> str:
        return output(["vault", *arguments], cwd=self.directory, env=self.environment)


@pytest.fixture
def vault(cluster, tmp_path) -> Vault:
    return Vault(KeySet(cluster, US, EU), tmp_path)


def test_vault_unseals_itself_in_every_region_after_a_rotation(vault):
    with vault.started(US, STARTED):
        initialized = vault.call(
            "operator", "init", "-recovery-shares=1", "-recovery-threshold=1", "-format=json"
        )
        vault.environment["VAULT_TOKEN"] = json.loads(initialized)["root_token"]
        vault.call("write", "cubbyhole/door", "code=1234")
    vault.keys.rotate_to_new_material()
    # Each start in another region seals the data anew, under the key of that region.
    for region in (US, EU, US):
        with vault.started(region, UNSEALED):
            assert vault.call("read", "-field=code", "cubbyhole/door") == "1234"
