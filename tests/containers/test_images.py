"""The default image and the drop-in images, one container at a time."""

import json
import re
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import EU, US
from containers import FOLDER, PROJECT
from images import HEALTHY_S, kms_client, running
from machines import sh, wait

GUIDE = FOLDER.parents[1] / "docs/guide/deployment.md"

SEED = """
Keys:
  Symmetric:
    Aes:
      - Metadata:
          KeyId: 0f1e2d3c-4b5a-4978-8796-a5b4c3d2e1f0
        BackingKeys:
          - "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
Aliases:
  - AliasName: alias/orders
    TargetKeyId: 0f1e2d3c-4b5a-4978-8796-a5b4c3d2e1f0
"""
INIT_SCRIPT = """#!/bin/bash
set -e
key=$(awslocal kms create-key --query KeyMetadata.KeyId --output text)
awslocal kms create-alias --alias-name alias/orders --target-key-id "$key"
awslocal kms encrypt --key-id alias/orders --plaintext 'not base64!'
"""


@contextmanager
def files_of(image):
    root = Path(sh("podman", "image", "mount", image).strip())
    try:
        yield root
    finally:
        sh("podman", "image", "unmount", image)


@pytest.mark.parametrize("tag", ["latest", "localstack", "moto", "local-kms"])
def test_every_image_has_the_notices(drop_ins, tag):
    with files_of(f"meridian:{tag}") as root:
        assert "Apache License" in (root / "usr/share/doc/meridian/LICENSE").read_text()
        assert "\naws-lc-sys " in (root / "usr/share/doc/meridian/THIRD-PARTY-NOTICES").read_text()


def test_the_default_image_has_the_licences_of_its_libraries(image):
    with files_of(image) as root:
        packages = {"libgcc-s1" if "gcc" in it.name else "libc6" for it in root.rglob("*.so.*")}
        assert "libc6" in packages
        for package in packages:
            docs = root / "usr/share/doc" / package
            assert re.search(r"source package (glibc|gcc-\d+) \d", (docs / "SOURCE").read_text())
            notice = (docs / "copyright").read_text()
            texts = re.findall(r"usr/share/common-licenses/[\w.-]*\w", notice)
            assert texts and all((root / it).is_file() for it in texts)


def test_the_image_plays_the_demo_and_tests_a_command(image):
    run = ("podman", "run", "--rm", image)
    assert "ap-southeast-2" in sh(*run, "demo", "rotation")
    test = (*run, "test", "--profile=instant", "--", "/meridian", "key", "create")
    said = subprocess.run(test, capture_output=True, text=True, check=True).stderr
    assert "your application survives" in said
    assert "1 of 1 request succeeded" in said


def test_the_health_check_fails_while_a_region_is_down(image):
    with running(4599, image) as container:
        container.wait_until_healthy()
        container.execute("/meridian", "chaos", "crash", EU)
        wait("the health check fails", lambda: not container.is_healthy(), HEALTHY_S)
        container.execute("/meridian", "chaos", "heal")
        container.wait_until_healthy()
        assert container.kms(EU).create_key()["KeyMetadata"]["Enabled"]
        assert container.stop() == 0


def test_localstack_is_healthy_only_after_its_init_scripts(drop_ins, tmp_path):
    (tmp_path / "1-keys.sh").write_text(INIT_SCRIPT)
    (tmp_path / "2-wait.py").write_text(
        "import os, time, boto3\n"
        "print('waiting for', boto3.client('kms').list_keys()['Keys'], flush=True)\n"
        "while not os.path.exists('/tmp/go'): time.sleep(0.1)\n"
    )
    scripts = f"--volume={tmp_path}:/etc/localstack/init/ready.d:ro"
    with running(4566, scripts, "meridian:localstack") as container:
        wait("the second script runs", lambda: "waiting for [{" in container.logs(), HEALTHY_S)
        assert not container.is_healthy()
        assert "Ready." not in container.logs()
        container.execute("touch", "/tmp/go")
        container.wait_until_healthy()
        wait("the line Ready.", lambda: "\nReady.\n" in container.logs(), HEALTHY_S)

        key = container.kms(US).describe_key(KeyId="alias/orders")["KeyMetadata"]
        assert key["KeyId"] in container.execute("awslocal", "kms", "list-keys")
        page = container.execute("curl", "-fsS", "http://localhost:4566/_localstack/init/ready")
        assert [it["state"] for it in json.loads(page)["scripts"]] == ["SUCCESSFUL"] * 2
        assert container.stop() == 0


@pytest.mark.parametrize(
    "variable", ["GATEWAY_LISTEN=':4567,:443'", "EDGE_PORT=4567", "MERIDIAN_LISTEN=0.0.0.0:4567"]
)
def test_awslocal_and_the_health_check_follow_the_port(drop_ins, variable):
    with running(4567, f"--env={variable}", "meridian:localstack") as container:
        container.wait_until_healthy()
        key = container.kms(US).create_key()["KeyMetadata"]["KeyId"]
        assert key in container.execute("awslocal", "kms", "list-keys")


@pytest.mark.parametrize(
    ("port", "arguments"),
    [
        (5000, ["meridian:moto"]),
        (3000, ["--env=MOTO_PORT=3000", "meridian:moto"]),
        (3001, ["meridian:moto", "-H", "0.0.0.0", "-p", "3001", "--nodes-per-region=1"]),
        (3002, ["meridian-moto", "-p3002"]),
    ],
)
def test_moto_has_its_port_account_and_reset(drop_ins, port, arguments):
    with running(port, *arguments) as container:
        container.wait_until_healthy()
        kms = container.kms(US)
        assert kms.create_key()["KeyMetadata"]["AWSAccountId"] == "123456789012"
        container.execute("curl", "-fsS", "-XPOST", f"http://localhost:{port}/moto-api/reset")
        assert kms.list_keys()["Keys"] == []


def test_local_kms_reads_its_seed_and_variables(drop_ins, tmp_path):
    (tmp_path / "seed.yaml").write_text(SEED)
    options = (f"--volume={tmp_path}:/init:ro", "--env=KMS_REGION=eu-central-1")
    with running(8080, *options, "meridian:local-kms") as container:
        container.wait_until_healthy()
        key = container.kms("eu-central-1").describe_key(KeyId="alias/orders")["KeyMetadata"]
        assert key["Arn"].startswith("arn:aws:kms:eu-central-1:111122223333:key/0f1e2d3c-")
        container.execute("nc", "-z", "localhost", "8080")


def test_the_compose_file_of_the_guide(drop_ins, tmp_path):
    [text] = re.findall(r"^```yaml\n(# compose.yaml\n.*?)^```$", GUIDE.read_text(), re.M | re.S)
    (tmp_path / "compose.yaml").write_text(text)
    (tmp_path / "init").mkdir()
    (tmp_path / "init/keys.sh").write_text(INIT_SCRIPT)
    compose = ("podman-compose", "--project-name", PROJECT, "--file", tmp_path / "compose.yaml")
    check = ("podman", "healthcheck", "run", f"{PROJECT}_kms_1")
    try:
        sh(*compose, "up", "--detach")
        wait(
            "healthy", lambda: not subprocess.run(check, capture_output=True).returncode, HEALTHY_S
        )
        kms = kms_client("http://127.0.0.1:4566", US)
        assert kms.describe_key(KeyId="alias/orders")["KeyMetadata"]["Enabled"]
    finally:
        sh(*compose, "down")


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        (["--drop-in", "vault"], "unknown drop-in image vault"),
        (["--archive", "missing.tar.gz"], "missing.tar.gz is not a file"),
        (["--archive"], "--archive needs a value"),
        (["--all", "meridian:1"], "NAME cannot have a tag"),
    ],
)
def test_the_build_names_a_wrong_argument(arguments, error):
    finished = subprocess.run([FOLDER / "build", *arguments], capture_output=True, text=True)
    assert finished.returncode == 1
    assert error in finished.stderr
