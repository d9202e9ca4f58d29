"""Starts clusters of any release, and calls them. Used by `freeze` and by the tests."""

from __future__ import annotations

import http.client
import json
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlencode

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

T = TypeVar("T")
Json = dict[str, Any]

ACCOUNT = "111122223333"
US, EU, AP = REGIONS = ("us-east-1", "eu-west-1", "ap-southeast-2")
TIMEOUT_S = 60.0


class CallFailed(Exception):
    """An error response."""


def wait_for(attempt: Callable[[], T]) -> T:
    """Retries until `attempt` raises nothing, and raises its last error after the timeout."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            return attempt()
        except (AssertionError, CallFailed, OSError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def run(program: Path, *arguments: str | Path, cwd: Path | None = None) -> tuple[int, str, str]:
    finished = subprocess.run(
        [program, *arguments], cwd=cwd, capture_output=True, text=True, timeout=TIMEOUT_S * 2
    )
    return finished.returncode, finished.stdout, finished.stderr


def output(program: Path, *arguments: str | Path, cwd: Path | None = None) -> str:
    code, stdout, stderr = run(program, *arguments, cwd=cwd)
    assert code == 0, f"{arguments}: {stdout}{stderr}"
    return stdout


@dataclass
class Cluster:
    """A running cluster: the port for all regions, and the port of each node by region."""

    program: Path
    directory: Path
    port: int
    nodes: dict[str, list[int]] = field(default_factory=dict)

    @property
    def endpoint(self) -> str:
        return f"http://127.0.0.1:{self.port}"

    def http(
        self,
        method: str,
        path: str,
        body: str | None = None,
        headers: dict[str, str] | None = None,
        port: int | None = None,
    ) -> str:
        connection = http.client.HTTPConnection("127.0.0.1", port or self.port, timeout=TIMEOUT_S)
        try:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        if response.status != 200:
            raise CallFailed(f"{method} {path} {(body or '')[:300]}: {response.status} {text}")
        return text

    def signed(
        self,
        service: str,
        region: str,
        body: str,
        headers: dict[str, str],
        credentials: Sequence[str] = (ACCOUNT, "any"),
        port: int | None = None,
    ) -> str:
        url = f"http://127.0.0.1:{port or self.port}/"
        request = AWSRequest("POST", url, data=body, headers=headers)
        SigV4Auth(Credentials(*credentials), service, region).add_auth(request)
        return self.http("POST", "/", body, dict(request.headers.items()), port)

    def kms(self, region: str, operation: str, port: int | None = None, **request: Any) -> Json:
        headers = {
            "X-Amz-Target": f"TrentService.{operation}",
            "Content-Type": "application/x-amz-json-1.1",
            "User-Agent": "release-tests",
        }
        response = self.signed("kms", region, json.dumps(request), headers, port=port)
        return json.loads(response or "{}")

    def query(
        self, service: str, request: dict[str, str], credentials: Sequence[str] = (ACCOUNT, "any")
    ) -> str:
        """A call of IAM or STS. Returns the XML without the request ID."""
        version = {"iam": "2010-05-08", "sts": "2011-06-15"}[service]
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        body = urlencode(request | {"Version": version})
        xml = self.signed(service, US, body, headers, credentials)
        return re.sub(r"<RequestId>.*?</RequestId>", "", xml)

    def command(self, *arguments: str) -> str:
        return output(self.program, *arguments, f"--endpoint={self.endpoint}", cwd=self.directory)

    def wait_until_healthy(self) -> None:
        """Also notes the ports of the nodes."""

        def ports() -> dict[str, list[int]]:
            self.http("GET", "/health")
            regions = json.loads(self.http("GET", "/regions"))
            assert all(node["reachable"] for it in regions for node in it["nodes"])
            return {
                it["region"]: [int(node["address"].split(":")[1]) for node in it["nodes"]]
                for it in regions
            }

        self.nodes = wait_for(ports)


@contextmanager
def process(
    program: Path, directory: Path, log: str, *arguments: str
) -> Iterator[subprocess.Popen[bytes]]:
    """Runs in the block, and is killed with SIGKILL at its end."""
    with (directory / log).open("wb") as file:
        started = subprocess.Popen(
            [program, *arguments], cwd=directory, stdin=subprocess.DEVNULL, stdout=file, stderr=file
        )
    try:
        yield started
    finally:
        started.kill()
        started.wait()


@contextmanager
def up(
    program: Path, directory: Path, *flags: str, waits_for_nodes: bool = True
) -> Iterator[Cluster]:
    """`meridian up`, with `directory` as its working directory."""
    with process(program, directory, "up.log", "up", "--listen=127.0.0.1:0", *flags) as started:

        def port() -> int:
            printed = (directory / "up.log").read_text()
            if started.poll() is not None:
                raise RuntimeError(f"meridian up ended: {printed}")
            found = re.search(r"AWS_ENDPOINT_URL_KMS=http://127.0.0.1:(\d+)", printed)
            assert found and "\nready:" in printed, printed
            return int(found[1])

        cluster = Cluster(program, directory, wait_for(port))
        if waits_for_nodes:
            cluster.wait_until_healthy()
        yield cluster


def create_secrets(program: Path, directory: Path) -> None:
    """Makes the key files that are missing, and new certificates."""
    for certificate in directory.glob("secrets/*.pem"):
        certificate.unlink()
    regions = ",".join(REGIONS)
    output(program, "secrets", "create", "--dir=secrets", "--regions", regions, cwd=directory)


def configure_nodes(directory: Path, extra_settings: dict[tuple[str, int], str]) -> None:
    """Writes a `*.toml` for each region and node ID. The first serves the cluster endpoint."""
    peers = "".join(
        f'\n[[regions.{region}]]\nid = {node}\naddress = "127.0.0.1:{4710 + index}"\n'
        for index, (region, node) in enumerate(extra_settings)
    )
    for index, (region, node) in enumerate(extra_settings):
        name, settings = f"{region}-node-{node}", extra_settings[region, node]
        if (directory / f"secrets/{name}.pem").exists():
            settings += f'node_certificate_file = "secrets/{name}.pem"\n'
        if (directory / "seed.json").exists():
            settings += 'seed_file = "seed.json"\n'
        if index == 0:
            settings += 'front_door = "127.0.0.1:4599"\n'
        (directory / f"{name}.toml").write_text(
            f'region = "{region}"\nnode_id = {node}\ndata_dir = "{name}"\n'
            f'listen = "127.0.0.1:{4610 + index}"\npeer_listen = "127.0.0.1:{4710 + index}"\n'
            'cluster_secret_file = "secrets/cluster.key"\n'
            f'root_key_file = "secrets/{region}.key"\n'
            f"allow_chaos = true\n{settings}{peers}"
        )


@contextmanager
def reserved_port() -> Iterator[int]:
    """A free port. On Linux a node can listen on it in the block, and nobody else is given it."""
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        if sys.platform != "linux":
            holder.close()
        yield port


@contextmanager
def nodes(program: Path, directory: Path) -> Iterator[Cluster]:
    """One `meridian node` for each `*.toml` in `directory`, on free ports."""
    configurations = {it.stem: it.read_text() for it in sorted(directory.glob("*.toml"))}
    address = re.compile(r"127\.0\.0\.1:\d+")
    written = sorted({it for text in configurations.values() for it in address.findall(text)})
    with ExitStack() as stack:
        free = {old: stack.enter_context(reserved_port()) for old in written}
        for name, text in configurations.items():
            moved = address.sub(lambda it: f"127.0.0.1:{free[it[0]]}", text)
            (directory / f"{name}.running").write_text(moved)
            arguments = ("node", f"--config={name}.running")
            stack.enter_context(process(program, directory, f"{name}.log", *arguments))
        front_door = re.search(r'front_door = "(.*)"', "".join(configurations.values()))
        assert front_door
        cluster = Cluster(program, directory, free[front_door[1]])
        cluster.wait_until_healthy()
        yield cluster
