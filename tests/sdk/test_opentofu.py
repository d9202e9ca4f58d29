"""OpenTofu with the AWS provider of Terraform, unmodified: keys of two regions that keys.tf
describes."""

import re
import shutil
import subprocess
from base64 import b64encode
from pathlib import Path

import pytest

from calls import eventually, key_state, new_material
from cluster import ACCOUNT, EU, US
from launcher import STOP_S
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


OIDC_PROVIDER = """
variable "team" { type = string }
provider "aws" { region = "us-east-1" }
resource "aws_iam_openid_connect_provider" "eks" {
  url             = "https://oidc.example.com/id/1"
  client_id_list  = ["sts.amazonaws.com", var.team]
  thumbprint_list = [sha1(var.team)]
  tags            = { (var.team) = "owner" }
}
data "aws_iam_openid_connect_provider" "eks" {
  url = "https://${trimprefix(aws_iam_openid_connect_provider.eks.url, "https://")}"
}
"""


class TestOidcProvider:
    @pytest.fixture
    def cluster(self, own_cluster):
        """After an IAM change, a shared account would reject made-up principals."""
        return own_cluster

    def test_it_is_applied_changed_and_destroyed(self, tofu, tmp_path):
        (tmp_path / "keys.tf").write_text(OIDC_PROVIDER)
        assert "1 added" in tofu("apply", "-auto-approve")
        assert "0 added, 1 changed, 0 destroyed" in tofu("apply", "-auto-approve", team="accounting")
        tofu("plan", "-detailed-exitcode", team="accounting")
        assert "1 destroyed" in tofu("destroy", "-auto-approve")
