"""A real Meridian cluster: one process that the tests start, talk to and stop."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials

import produced
from launcher import JSON_OUTPUT, Process, http_request, start_up

ACCOUNT = "111122223333"
US, EU, AP, SA = "us-east-1", "eu-west-1", "ap-southeast-2", "sa-east-1"
CALL_S = 30.0


def binary() -> Path:
    """MERIDIAN_BIN, or the newest build in the project's target directory."""
    named = os.environ.get("MERIDIAN_BIN")
    if named:
        return Path(named).resolve()
    target = Path(__file__).resolve().parents[2] / "target"
    built = [target / profile / "meridian" for profile in ("release", "debug")]
    built = [path for path in built if path.is_file()]
    if not built:
        raise RuntimeError("no meridian binary: run `cargo build`, or set MERIDIAN_BIN")
    return max(built, key=lambda path: path.stat().st_mtime)


class Cluster:
    """`meridian up --ephemeral` with one front door for all its regions; with
    `record` it writes its history there, with `data` it keeps its data there;
    with a `seed` it begins with what that describes; `flags` are more flags of `up`.
    With `banner` it prints its output for people instead of JSON."""

    def __init__(
        self,
        directory: Path,
        regions: tuple[str, ...],
        nodes_per_region: int,
        record: Path | None = None,
        data: Path | None = None,
        seed: Path | None = None,
        flags: tuple[str, ...] = (),
        banner: bool = False,
    ) -> None:
        self.banner = banner
        self.seed = seed
        # The access key with which commands and pages are asked, where callers have to sign.
        self.administrator: tuple[str, str] | None = None
        self.flags = flags
        self.record = record
        self.data = data
        self.regions = regions
        self.nodes_per_region = nodes_per_region
        self.port = 0
        # Whether errors were asked for that the cluster would not have made.
        self.injects = False
        self._directory = directory
        self._printed = directory / "stdout"
        self._log = directory / "stderr"
        self._process: Process | None = None
        self._clients: dict[tuple[str | None, ...], Any] = {}

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def endpoint(self) -> str:
        return f"http://{self.address}"

    def flags_of_up(self) -> list[str]:
        given = {"--data-dir": self.data, "--record": self.record, "--seed": self.seed}
        return [
            *("--regions", ",".join(self.regions)),
            *("--nodes-per-region", str(self.nodes_per_region)),
            *(["--ephemeral"] if self.data is None else []),
            *(word for flag, path in given.items() if path for word in (flag, str(path))),
            *([] if self.banner else [JSON_OUTPUT]),
            *self.flags,
        ]

    def start(self) -> None:
        """Starts it and waits until it says that it is ready."""
        flags = ["--listen", "0", *self.flags_of_up()]
        self._process, self.port = start_up(binary(), flags, self._printed, self._log)

    @property
    def printed(self) -> bytes:
        """What `meridian up` has printed so far."""
        return self._printed.read_bytes()

    def stop(self) -> None:
        """Asks the process to end, and ends it if it does not."""
        if self._process is not None:
            self._process.stop()

    def kill(self) -> None:
        """Ends the process at once."""
        if self._process is not None:
            self._process.kill()

    def kms(
        self,
        region: str,
        access_key_id: str = ACCOUNT,
        address: str | None = None,
        secret: str = "any-secret",
        token: str | None = None,
    ):
        """A boto3 client of a region that tries every call once; at the front
        door, or at the address of a region or node."""
        name = (region, access_key_id, address or self.address, secret, token)
        client = self._clients.get(name)
        if client is None:
            client = boto3.client(
                "kms",
                region_name=region,
                endpoint_url=f"http://{address or self.address}",
                aws_access_key_id=access_key_id,
                aws_secret_access_key=secret,
                aws_session_token=token,
                config=Config(
                    retries={"total_max_attempts": 1},
                    connect_timeout=CALL_S,
                    read_timeout=CALL_S,
                ),
            )
            produced.observe(client, self)
            self._clients[name] = client
        return client

    def command(self, *arguments: str) -> str:
        """Runs a client command of the binary against this cluster, as its administrator."""
        self.injects |= arguments[:2] in (("chaos", "refuse"), ("chaos", "profile"))
        finished = subprocess.run(
            [str(binary()), *arguments, "--endpoint", self.endpoint],
            cwd=self._directory,
            env=os.environ | self._credentials(),
            capture_output=True,
            text=True,
            timeout=CALL_S,
        )
        assert finished.returncode == 0, f"{arguments}: {finished.stdout}{finished.stderr}"
        return finished.stdout

    def _credentials(self) -> dict[str, str]:
        names = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
        return dict(zip(names, self.administrator or (), strict=False))

    def cut_off(self, region: str) -> None:
        """Cuts a region off from the others."""
        self.command("chaos", "cut", region)

    def heal(self) -> None:
        self.command("chaos", "heal")

    def advance_clock(self, duration: str) -> None:
        """Moves the time of all regions forward, for example by "400d"."""
        self.command("clock", "advance", duration)

    def skip_time(self, seconds: float) -> dict:
        """Lets time pass for keys, links and faults. All that falls due has then happened."""
        status, body = self.http("POST", "/clock/skip", {"milliseconds": round(seconds * 1000)})
        assert status == 200, body
        response = json.loads(body)
        assert "incomplete" not in response, response
        # Protobuf's JSON leaves out default values.
        return {"skipped_ms": 0, "stopped_regions": []} | response

    def get(self, path: str) -> tuple[int, bytes]:
        return self.http("GET", path)

    def http(self, method: str, path: str, document: Any = None) -> tuple[int, bytes]:
        """A request of the administrator to the front door, with a JSON body if there is one."""
        self.injects |= isinstance(document, dict) and "refuse" in document
        body = None if document is None else json.dumps(document)
        headers = self._signed(method, path, body)
        return http_request(self.address, CALL_S, method, path, body, headers)

    def _signed(self, method: str, path: str, body: str | None) -> dict[str, str]:
        if not self.administrator:
            return {}
        request = AWSRequest(method, self.endpoint + path, data=body or "")
        SigV4Auth(Credentials(*self.administrator), "kms", US).add_auth(request)
        return dict(request.headers.items())

    def region_status(self, region: str) -> dict:
        """What GET /regions tells of one region."""
        regions = json.loads(self.get("/regions")[1])
        return next(it for it in regions if it["region"] == region)

    @contextmanager
    def fault(self, **fault: Any) -> Iterator[str]:
        """A fault that is active in the block: the message meridian.v1.Fault."""
        status, body = self.http("POST", "/chaos/faults", fault)
        assert status == 200, body
        fault_id = json.loads(body)["id"]
        try:
            yield fault_id
        finally:
            self.http("DELETE", f"/chaos/faults/{fault_id}")


@contextmanager
def started(cluster: Cluster) -> Iterator[Cluster]:
    """The cluster runs in the block."""
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()
