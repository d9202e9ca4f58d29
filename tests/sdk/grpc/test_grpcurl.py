"""grpcurl, which learns every message from the server's reflection."""

import json
import subprocess
from pathlib import Path

import pytest

from cluster import CALL_S, EU, Cluster
from programs import program

pytestmark = pytest.mark.slow


def grpcurl(
    cluster: Cluster, operation: str, request: dict[str, str], service: str = "KeyManagement"
) -> subprocess.CompletedProcess[str]:
    options = ["-plaintext", "-H", f"x-meridian-region: {EU}", "-d", json.dumps(request)]
    method = f"meridian.v1.{service}/{operation}"
    command = [program("grpcurl"), *options, cluster.address, method]
    return subprocess.run(command, capture_output=True, text=True, timeout=CALL_S)


def test_grpcurl_creates_a_key_in_the_region_of_its_header(cluster):
    finished = grpcurl(cluster, "CreateKey", {})
    assert finished.returncode == 0, finished.stderr
    assert json.loads(finished.stdout)["keyMetadata"]["arn"].startswith(f"arn:aws:kms:{EU}:")


def test_grpcurl_shows_the_error_code_of_aws(cluster):
    finished = grpcurl(cluster, "DescribeKey", {"key_id": "alias/nothing"})
    assert "Code: NotFound" in finished.stderr
    # Without google.rpc.ErrorInfo in the reflection, the detail is printed as base64.
    assert '"reason": "NotFoundException"' in finished.stderr
    assert '"definite": "true"' in finished.stderr


def test_grpcurl_resets_a_cluster(own_cluster):
    assert grpcurl(own_cluster, "CreateKey", {}).returncode == 0
    assert "keys" in json.loads(grpcurl(own_cluster, "ListKeys", {}).stdout)
    assert json.loads(grpcurl(own_cluster, "Reset", {}, "Control").stdout)["reset"]
    assert "keys" not in json.loads(grpcurl(own_cluster, "ListKeys", {}).stdout)


def test_the_guides_command_injects_its_fault(links):
    guide = (Path(__file__).resolve().parents[3] / "docs/guide/grpc.md").read_text()
    [command] = [it for it in guide.split("\n\n") if it.endswith("Chaos/AddFault")]
    command = command.replace("grpcurl", program("grpcurl"))
    command = command.replace("127.0.0.1:4599", links.address)
    subprocess.run(command, shell=True, check=True, timeout=CALL_S)
    assert "break-stream" in links.command("chaos", "list")
