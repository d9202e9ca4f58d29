"""Programs that are clients: from the virtual environment that runs the tests, or the PATH."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import install
from cluster import ACCOUNT, Cluster
from install import skip_reason

ENDS_S = 120.0


def program(name: str) -> str:
    """The path of a program. Skips the test, with the install command, if it is missing."""
    found = shutil.which(name, path=f"{Path(sys.executable).parent}:{os.environ['PATH']}")
    if found is None:
        pytest.skip(skip_reason(name))
    return found


def runtime(name: str) -> str:
    """The path of one of `install.RUNTIMES`. Skips the test if it cannot be installed."""
    try:
        return str(install.runtime(name))
    except install.Missing as error:
        pytest.skip(str(error))


def node_modules() -> Path:
    """Where the packages for JavaScript are: MERIDIAN_NODE_MODULES says it, or `npm ci` in
    tests/sdk/js puts them there."""
    program("node")
    js = Path(__file__).with_name("js")
    modules = Path(os.environ.get("MERIDIAN_NODE_MODULES", js / "node_modules"))
    if not (modules / "@aws-sdk").is_dir():
        pytest.skip(skip_reason("npm"))
    return modules


def environment(cluster: Cluster, **variables: str) -> dict[str, str]:
    """The variables with which AWS's SDKs find the cluster, and more."""
    return os.environ | {
        "AWS_ENDPOINT_URL_KMS": cluster.endpoint,
        "AWS_ENDPOINT_URL_STS": cluster.endpoint,
        "AWS_ENDPOINT_URL_IAM": cluster.endpoint,
        "AWS_ACCESS_KEY_ID": ACCOUNT,
        "AWS_SECRET_ACCESS_KEY": "any-secret",
    } | variables


def output(command: list[str], **options) -> str:
    """What a command prints, which has to succeed."""
    finished = subprocess.run(
        [program(command[0]), *command[1:]],
        capture_output=True,
        text=True,
        timeout=ENDS_S,
        **options,
    )
    assert finished.returncode == 0, f"{command}: {finished.stdout}{finished.stderr}"
    return finished.stdout
