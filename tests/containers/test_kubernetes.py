"""The Kubernetes manifest: against the schema, and as far as `podman kube play` can run it."""

import http.client
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import boto3
import kubernetes_validate
import pytest
import yaml
from botocore.config import Config
from botocore.exceptions import ClientError

from cluster import EU, US
from containers import FOLDER
from images import HEALTHY_S
from machines import sh, wait

MANIFEST = FOLDER.parent / "kubernetes/meridian.yaml"
GUIDE = FOLDER.parents[1] / "docs/guide/deployment.md"
SERVICE = "meridian.team.svc.cluster.local:4599"
ACCESS_KEY = ("AKIATEAM", "replace-this-secret")


def resources() -> dict[str, dict]:
    return {it["kind"]: it for it in yaml.safe_load_all(MANIFEST.read_text())}


def pod_spec() -> dict:
    return resources()["Deployment"]["spec"]["template"]["spec"]


@pytest.mark.parametrize("version", ["1.33", "1.37"])
def test_the_manifest_matches_the_schema(version):
    for resource in resources().values():
        kubernetes_validate.validate(resource, version, strict=True)
    misspelt = resources()["Deployment"]
    misspelt["spec"]["template"]["spec"]["securityContext"]["fsgroup"] = 1
    with pytest.raises(kubernetes_validate.ValidationError):
        kubernetes_validate.validate(misspelt, version, strict=True)


def test_the_service_leads_to_the_pod():
    template = resources()["Deployment"]["spec"]["template"]
    service = resources()["Service"]["spec"]
    assert service["selector"] == template["metadata"]["labels"]
    [port], [container] = service["ports"], template["spec"]["containers"]
    assert container["ports"] == [{"name": port["targetPort"], "containerPort": 4599}]


def pod_name() -> str:
    """podman derives it from the Deployment's name, with a suffix of its choice."""
    return sh("podman", "pod", "ps", "--filter=name=meridian-pod", "--format={{.Name}}").strip()


def container_name() -> str:
    return f"{pod_name()}-meridian"


def play(directory: Path, seed: str, *kinds: str) -> None:
    """podman 4.3 does not decode the files of a Secret, so the seed file is in a ConfigMap."""
    name, documents = {"name": "meridian-seed"}, resources()
    volumes = documents["Deployment"]["spec"]["template"]["spec"]["volumes"]
    volumes[volumes.index({"name": "seed", "secret": {"secretName": name["name"]}})] = {
        "name": "seed",
        "configMap": name,
    }
    files = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": name, "data": {"seed.yaml": seed}}
    file = directory / "played.yaml"
    file.write_text(yaml.safe_dump_all([files, *(documents[it] for it in kinds or documents)]))
    sh("podman", "kube", "play", file)


@contextmanager
def played(directory: Path, seed: str) -> Iterator[None]:
    """Runs the manifest with this seed file. podman publishes its port in the tests' network."""
    try:
        play(directory, seed)
        yield
    finally:
        print(log())
        sh("podman", "pod", "rm", "--force", "--ignore", pod_name())
        sh("podman", "volume", "rm", "--force", "meridian-seed", "meridian-data")


def log() -> str:
    logs = subprocess.run(["podman", "logs", container_name()], capture_output=True, text=True)
    return logs.stdout + logs.stderr


def status(path: str, **headers: str) -> int | None:
    connection = http.client.HTTPConnection("127.0.0.1", 4599, timeout=10)
    try:
        connection.request("GET", path, headers={"Host": SERVICE, **headers})
        return connection.getresponse().status
    except OSError:
        return None
    finally:
        connection.close()


def probes_pass() -> bool:
    [container] = pod_spec()["containers"]
    if status(container["readinessProbe"]["httpGet"]["path"]) != 200:
        return False
    for probe in ("startupProbe", "livenessProbe"):
        sh("podman", "exec", container_name(), *container[probe]["exec"]["command"])
    return True


def kms(region: str, access_key: tuple[str, str] = ACCESS_KEY):
    """Signs for the Service's name, and sends to the pod."""

    def to_the_pod(request, **_) -> None:
        request.url = "http://127.0.0.1:4599/"
        request.headers["Host"] = SERVICE

    session = boto3.Session(*access_key, region_name=region)
    client = session.client("kms", endpoint_url=f"http://{SERVICE}", config=Config(proxies={}))
    client.meta.events.register("before-send", to_the_pod)
    return client


def meridian(*arguments: str) -> str:
    names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
    variables = [f"--env={name}={value}" for name, value in zip(names, ACCESS_KEY, strict=True)]
    return sh("podman", "exec", *variables, container_name(), "/meridian", *arguments)


def test_the_pod_serves_a_team_and_keeps_its_keys(image, tmp_path):
    [seed] = re.findall(r"^```yaml\n(# seed.yaml\n.*?)^```$", GUIDE.read_text(), re.M | re.S)
    with played(tmp_path, seed):
        wait("the probes pass", probes_pass, HEALTHY_S)
        assert sh("podman", "top", container_name(), "huser").split()[1:] == ["65532"]
        key = kms(US).create_key()["KeyMetadata"]["KeyId"]
        ciphertext = kms(US).encrypt(KeyId=key, Plaintext=b"kept")["CiphertextBlob"]
        with pytest.raises(ClientError, match="UnrecognizedClient"):
            kms(US, ("test", "test")).list_keys()
        assert status("/console", Origin=f"http://{SERVICE}") == 200

        for region in (US, EU, "ap-southeast-2"):
            meridian("chaos", "crash", region)
        assert status("/health") == 503 and probes_pass()
        meridian("chaos", "heal")

        sh("podman", "pod", "rm", "--force", pod_name())
        sh("podman", "volume", "rm", "meridian-seed")
        # What the kubelet does for fsGroup before it starts a pod.
        volume = sh("podman", "volume", "inspect", "--format={{.Mountpoint}}", "meridian-data")
        sh("chgrp", "-R", pod_spec()["securityContext"]["fsGroup"], volume.strip())
        sh("chmod", "-R", "g+rwX", volume.strip())
        play(tmp_path, seed, "Deployment")
        wait("the probes pass", probes_pass, HEALTHY_S)
        assert kms(US).decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"kept"


def test_the_pod_does_not_start_without_authorization(image, tmp_path):
    with played(tmp_path, "version: 1\n"):
        wait("the refusal", lambda: "without authentication" in log(), HEALTHY_S)
