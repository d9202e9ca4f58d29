"""Builds the images without pulling one, and runs single containers of them."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import boto3
from botocore.config import Config

from containers import FOLDER
from machines import sh, wait

# The release of the Containerfile's default base image.
DEBIAN = "trixie"
BASE = f"localhost/debian-for-tests:{DEBIAN}"
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
HEALTHY_S = 120.0


def online(*command: str | Path) -> str:
    """Runs a command that installs packages, in this machine's network instead of the tests'."""
    return sh("nsenter", "--net=/proc/1/fd/9", *command)


def prepare_storage() -> None:
    """Removes what earlier runs have left, and makes the base image from Debian's packages."""
    sh("podman", "rm", "--all", "--force")
    sh("podman", "volume", "rm", "--all", "--force")
    sh("podman", "image", "prune", "--force", "--filter=until=168h")
    if subprocess.run(["podman", "image", "exists", BASE]).returncode == 0:
        return
    with tempfile.TemporaryDirectory() as folder:
        files = f"{folder}/base.tar"
        # pip trusts what this machine trusts, which matters behind a proxy.
        trust = f"--customize-hook=upload {CERTIFICATES} /etc/machine-ca.crt"
        online("mmdebstrap", "--quiet", "--variant=minbase", trust, DEBIAN, files)
        path = "--change=ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        sh("podman", "import", path, "--change=ENV PIP_CERT=/etc/machine-ca.crt", files, BASE)


def build(*options: str) -> None:
    if archive := os.environ.get("MERIDIAN_ARCHIVE"):
        options = (*options, "--archive", archive)
    engine_options = ("--network=host", "--isolation=chroot", "--pull-never")
    online(FOLDER / "build", *options, "--base", BASE, "--", *engine_options)


class Running:
    """A container with one published port."""

    def __init__(self, container_id: str, port: int) -> None:
        self.id = container_id
        self.endpoint = f"http://{sh('podman', 'port', self.id, port).strip()}"

    def is_healthy(self) -> bool:
        """Runs the image's health check once."""
        check = subprocess.run(["podman", "healthcheck", "run", self.id], capture_output=True)
        assert check.returncode in (0, 1), f"{check.stderr}\n{self.logs()}"
        return check.returncode == 0

    def wait_until_healthy(self) -> None:
        wait("the container is healthy", self.is_healthy, HEALTHY_S)

    def execute(self, *command: str) -> str:
        return sh("podman", "exec", self.id, *command)

    def logs(self) -> str:
        return sh("sh", "-c", f"podman logs {self.id} 2>&1")

    def kms(self, region: str):
        return kms_client(self.endpoint, region)

    def stop(self) -> int:
        """Sends SIGTERM, and returns the exit code."""
        sh("podman", "stop", "--time=60", self.id)
        return int(sh("podman", "inspect", "--format={{.State.ExitCode}}", self.id))


def kms_client(endpoint: str, region: str):
    session = boto3.Session("test", "test", region_name=region)
    return session.client("kms", endpoint_url=endpoint, config=Config(proxies={}))


@contextmanager
def running(port: int, *arguments: str) -> Iterator[Running]:
    """Starts a container with the arguments of `podman run`."""
    publish = f"--publish=127.0.0.1::{port}"
    container_id = sh("podman", "run", "--detach", "--pull=never", publish, *arguments).strip()
    try:
        yield Running(container_id, port)
    finally:
        sh("podman", "rm", "--force", "--volumes", container_id)
