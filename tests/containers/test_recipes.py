"""The Testcontainers recipes in recipes/, against podman's Docker API."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

import maven
from images import HEALTHY_S, online
from machines import sh, wait
from programs import program

RECIPES = Path(__file__).with_name("recipes")
# tests/containers/run gives the tests a /run of their own. The LocalStack modules mount this path.
SOCKET = "/run/docker.sock"


@pytest.fixture(scope="module")
def docker_api(drop_ins):
    service = ["podman", "system", "service", "--time=0", f"unix://{SOCKET}"]
    # systemd, which schedules health checks, is outside the tests' namespaces.
    with subprocess.Popen(service, env=os.environ | {"DISABLE_HC_SYSTEMD": "true"}) as api:
        try:
            wait("podman's socket", lambda: os.path.exists(SOCKET), HEALTHY_S)
            yield
        finally:
            api.terminate()


@pytest.fixture
def recipe(docker_api, tmp_path, monkeypatch):
    """Changes into a copy of a recipe."""
    monkeypatch.setenv("DOCKER_HOST", f"unix://{SOCKET}")
    monkeypatch.setenv("TESTCONTAINERS_HOST_OVERRIDE", "127.0.0.1")
    # Use the published ports also if this machine is itself a container.
    monkeypatch.setenv("TESTCONTAINERS_CONNECTION_MODE", "docker_host")
    # The reaper is an image that would have to be pulled.
    monkeypatch.setenv("TESTCONTAINERS_RYUK_DISABLED", "true")
    monkeypatch.setenv("TESTCONTAINERS_CHECKS_DISABLE", "true")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    return lambda name: monkeypatch.chdir(shutil.copytree(RECIPES / name, tmp_path / name))


def test_python(recipe):
    recipe("python")
    assert "2 passed" in sh("pytest", "-q")


def test_javascript(recipe):
    program("npm")
    recipe("javascript")
    online("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund")
    assert re.search(r"\bpass 2\b", sh("node", "--test"))


def test_go(recipe):
    program("go")
    recipe("go")
    online("go", "mod", "download")
    assert sh("go", "test", "-count=1", "-trimpath", "-vet=off", "-v").count("--- PASS") == 2


def test_java(recipe):
    program("mvn")
    recipe("java")
    # Surefire fetches its JUnit provider only when it runs tests, so it runs with none selected.
    online(*maven.command(Path.cwd(), "test", "-Dgroups=none"))
    said = sh(*maven.command(Path.cwd(), "--offline", "test"))
    assert "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0" in said
