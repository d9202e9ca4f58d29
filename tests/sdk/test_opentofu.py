"""OpenTofu with the AWS provider of Terraform, unmodified: keys of two regions that keys.tf
describes."""

import re
import shutil
import subprocess
from base64 import b64encode
from pathlib import Path

import pytest

from calls import eventually, key_state, new_material
from cluster import ACCOUNT, EU, STOP_S, US
from programs import environment, output, program

pytestmark = pytest.mark.slow

ATTACH = re.compile(r"""TF_REATTACH_PROVIDERS='{"[^"]*":(.*)}'""")


@pytest.fixture
def provider(cluster, tmp_path):
    """The variable with which OpenTofu finds the provider. It runs until the test ends, since
    OpenTofu would start it several times for each command, which takes seconds."""
    folder = Path(program("tofu")).resolve().parents[1] / "plugins"
    [path] = folder.glob("*/hashicorp/aws/*/*/terraform-provider-aws*")
    log = tmp_path / "provider"
    with log.open("w") as out:
        running = subprocess.Popen(
            [path, "-debug"], env=environment(cluster), stdout=out, stderr=subprocess.DEVNULL
        )
    try:
        said = eventually(log.read_text, ATTACH.search)
        yield {"TF_REATTACH_PROVIDERS": f'{{"hashicorp/aws":{ATTACH.search(said)[1]}}}'}
    finally:
        running.terminate()
        running.wait(STOP_S)


@pytest.fixture
def tofu(cluster, provider, tmp_path):
    """Runs a command in a folder with the configuration, for the keys of a team."""
    shutil.copy(Path(__file__).with_name("keys.tf"), tmp_path)
    material = b64encode(new_material()).decode()

    def run(*command: str, team: str = "shop") -> str:
        variables = environment(cluster, **provider, TF_VAR_material=material, TF_VAR_team=team)
        return output(["tofu", *command, "-no-color"], cwd=tmp_path, env=variables)

    return run


def test_keys_are_applied_changed_and_destroyed(cluster, tofu):
    tofu("apply", "-auto-approve")
    key_ids = [
        cluster.kms(US).describe_key(KeyId=alias)["KeyMetadata"]["KeyId"]
        for alias in ("alias/tofu-orders", "alias/tofu-invoices")
    ]
    rotate = ("key", "rotate", "alias/tofu-invoices", "--new-material", "random")
    cluster.command(*rotate, "--account", ACCOUNT)
    # With this flag it fails if there is anything to do.
    tofu("plan", "-detailed-exitcode")

    changed = tofu("apply", "-auto-approve", team="accounting")
    assert "0 added, 1 changed, 0 destroyed" in changed
    assert 'password = "open sesame"' in changed

    tofu("destroy", "-auto-approve")
    for key_id in key_ids:
        assert key_state(cluster.kms(US), key_id) == "PendingReplicaDeletion"
        assert key_state(cluster.kms(EU), key_id) == "PendingDeletion"
