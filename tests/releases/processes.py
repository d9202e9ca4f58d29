"""Starts clusters of any release, and calls them. Used by `freeze` and by the tests."""

from __future__ import annotations

import json
import re
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import urlencode

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

import launcher
from launcher import JSON_OUTPUT, Process, ReservedPorts, http_request, node_config, node_settings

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
        address = f"127.0.0.1:{port or self.port}"
        status, text = http_request(address, TIMEOUT_S, method, path, body, headers or {})
        if status != 200:
            raise CallFailed(f"{method} {path} {(body or '')[:300]}: {status} {text.decode()}")
        return text.decode()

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
def up(
    program: Path, directory: Path, *flags: str, waits_for_nodes: bool = True, banner: bool = False
) -> Iterator[Cluster]:
    """`meridian up`, with `directory` as its working directory. It ends with SIGKILL."""
    arguments = ["--listen=127.0.0.1:0", *flags]
    # Releases before 490d2475 only print a banner.
    if not banner and "--output" in output(program, "up", "--help"):
        arguments.append(JSON_OUTPUT)
    logs = directory / "up.log", directory / "up-errors.log"
    process, port = launcher.start_up(program, arguments, *logs)
    with process:
        cluster = Cluster(program, directory, port)
        if waits_for_nodes:
            cluster.wait_until_healthy()
        yield cluster


def create_secrets(program: Path, directory: Path) -> None:
    """Makes the key files that are missing, and new certificates."""
    for certificate in directory.glob("secrets/*.pem"):
        certificate.unlink()
    launcher.create_secrets(program, directory / "secrets", REGIONS)


def configure_nodes(directory: Path, extra_settings: dict[tuple[str, int], str]) -> None:
    """Writes a `*.toml` for each region and node ID. The first serves the cluster endpoint."""
    peers = [(*it, f"127.0.0.1:{4710 + index}") for index, it in enumerate(extra_settings)]
    for index, (region, node, address) in enumerate(peers):
        name = f"{region}-node-{node}"
        files = {"node_certificate_file": f"secrets/{name}.pem", "seed_file": "seed.json"}
        own = {setting: it for setting, it in files.items() if (directory / it).exists()}
        own |= {"listen": f"127.0.0.1:{4610 + index}", "peer_listen": address, "data_dir": name}
        own |= {"front_door": "127.0.0.1:4599" if index == 0 else None, "allow_chaos": True}
        config = node_config(peers, **node_settings(Path("secrets"), region, node, **own))
        (directory / f"{name}.toml").write_text(extra_settings[region, node] + config)


@contextmanager
def nodes(program: Path, directory: Path) -> Iterator[Cluster]:
    """One `meridian node` for each `*.toml` in `directory`, on free ports."""
    configurations = {it.stem: it.read_text() for it in sorted(directory.glob("*.toml"))}
    address = re.compile(r"127\.0\.0\.1:\d+")
    written = sorted({it for text in configurations.values() for it in address.findall(text)})
    with closing(ReservedPorts()) as ports, ExitStack() as stack:
        free = {old: ports.reserve() for old in written}
        for name, text in configurations.items():
            moved = address.sub(lambda it: f"127.0.0.1:{free[it[0]]}", text)
            (directory / f"{name}.running").write_text(moved)
            command = [program, "node", f"--config={name}.running"]
            stack.enter_context(Process(command, directory / f"{name}.log", cwd=directory))
        front_door = re.search(r'front_door = "(.*)"', "".join(configurations.values()))
        assert front_door
        cluster = Cluster(program, directory, free[front_door[1]])
        cluster.wait_until_healthy()
        yield cluster
