"""A user's shell in an empty directory, on a machine without Meridian."""

from __future__ import annotations

import os
import subprocess
import sys
import tomllib
from pathlib import Path

from install import ROOT

VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]

APPLICATION = """
import boto3

us, eu = (boto3.client("kms", region) for region in ("us-east-1", "eu-west-1"))
key = us.create_key(MultiRegion=True)["KeyMetadata"]["KeyId"]
us.replicate_key(KeyId=key, ReplicaRegion="eu-west-1")
ciphertext = us.encrypt(KeyId=key, Plaintext=b"hello")["CiphertextBlob"]
assert eu.decrypt(CiphertextBlob=ciphertext)["Plaintext"] == b"hello"
"""


def documented(command: str) -> str:
    """A command, which docs/install.md must have as a line of its own."""
    assert f"\n    {command}\n" in (ROOT / "docs/install.md").read_text()
    return command


class Newcomer:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("MERIDIAN_", "AWS_"))}
        self.env["AWS_EC2_METADATA_DISABLED"] = "true"
        # A `meridian` that the developer has installed must not answer for the one under test.
        decoy = directory / "decoy/meridian"
        decoy.parent.mkdir()
        decoy.write_text("#!/bin/sh\necho 'meridian was not installed' >&2\nexit 127\n")
        decoy.chmod(0o755)
        self.add_to_path(decoy.parent)

    def add_to_path(self, folder: Path) -> None:
        self.env["PATH"] = f"{folder}{os.pathsep}{self.env['PATH']}"

    def attempt(self, command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["bash", "-euo", "pipefail", "-c", command],
            cwd=self.directory,
            env=self.env | variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, command: str, **variables: str) -> str:
        """Runs a command that must succeed, and returns its output."""
        finished = self.attempt(command, **variables)
        assert finished.returncode == 0, f"{command}\n{finished.stdout}"
        return finished.stdout

    def fail(self, command: str, **variables: str) -> str:
        """Runs a command that must fail, and returns its output."""
        finished = self.attempt(command, **variables)
        assert finished.returncode != 0, f"{command}\n{finished.stdout}"
        return finished.stdout

    def activate_venv(self) -> None:
        self.run(f"'{sys.executable}' -m venv venv")
        self.add_to_path(self.directory / "venv/bin")

    def check_command(self, meridian: str = "meridian") -> None:
        """Asserts that the command plays the demo and tests an application."""
        assert self.run(f"{meridian} --version").endswith(f"meridian {VERSION}\n")
        assert "ap-southeast-2" in self.run(f"{meridian} demo rotation")
        (self.directory / "application.py").write_text(APPLICATION)
        said = self.run(f"{meridian} test --profile instant -- '{sys.executable}' application.py")
        assert "your application survives" in said
        assert "4 of 4 requests succeeded" in said

    def check_rotation_example(self) -> None:
        """Runs a copy of the example as its header says, in the activated virtual environment."""
        self.run(f"cp -R '{ROOT}/examples' . && pip install boto3 cryptography")
        said = self.run("meridian test --profile aws-typical -- python examples/rotate_boto3.py")
        assert "rotated to" in said
        assert "your application survives" in said
