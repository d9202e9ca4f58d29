"""Configures, starts and stops `meridian up` and `meridian node`, of any release."""

import http.client
import json
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

START_S = 60.0
STOP_S = 30.0
POLL_S = 0.02

JSON_OUTPUT = "--output=json"
# In the banner, which `meridian up` prints without JSON_OUTPUT.
ENDPOINT = re.compile(rb"^export AWS_ENDPOINT_URL_KMS=https?://127\.0\.0\.1:(\d+)$", re.MULTILINE)


def wait(what: str, read: Callable[[], Any], within_s: float) -> Any:
    """Polls until `read` returns a true value, and returns that."""
    deadline = time.monotonic() + within_s
    while not (value := read()):
        assert time.monotonic() < deadline, f"not within {within_s} s: {what}"
        time.sleep(POLL_S)
    return value


class Process(subprocess.Popen):
    """Appends its output to a log. As a context manager, it is killed at the end of the block."""

    def __init__(self, command: list[Any], log: Path, **options: Any) -> None:
        self.log = log
        with log.open("ab") as file:
            options.setdefault("stdout", file)
            super().__init__(command, stdin=subprocess.DEVNULL, stderr=file, **options)

    def __exit__(self, *_: object) -> None:
        self.kill()

    def kill(self) -> None:
        """Sends SIGKILL, and waits for the exit."""
        super().kill()
        self.wait()

    def stop(self) -> None:
        """Sends SIGTERM, and SIGKILL after a timeout."""
        self.terminate()
        with self, suppress(subprocess.TimeoutExpired):
            self.wait(STOP_S)

    def check_running(self) -> None:
        if self.poll() is not None:
            raise RuntimeError(f"meridian ended with {self.returncode}:\n{self._log_tail()}")

    def wait_until(self, ready: Callable[[], Any]) -> Any:
        """As `wait`, but fails as soon as the process exits, and kills it after the timeout."""
        try:
            return wait("meridian is ready", lambda: ready() or self.check_running(), START_S)
        except BaseException:
            self.kill()
            print(self._log_tail())
            raise

    def _log_tail(self) -> str:
        return self.log.read_text(errors="replace")[-4000:]


def start_up(program: Path, flags: list[str], stdout: Path, log: Path) -> tuple[Process, int]:
    """Starts `meridian up` in the log's directory. Returns it with its port once it is ready."""

    def port() -> str | bytes | bool:
        printed = stdout.read_bytes()
        if JSON_OUTPUT not in flags:
            return b"\nready:" in printed and ENDPOINT.search(printed)[1]
        return b"\n" in printed and json.loads(printed.splitlines()[0])["endpoint"].split(":")[-1]

    log.write_bytes(b"")
    with stdout.open("wb") as file:
        process = Process([program, "up", *flags], log, stdout=file, cwd=log.parent)
    return process, int(process.wait_until(port))


def create_secrets(program: Path, directory: Path, regions: Iterable[str], *flags: str) -> Path:
    command = [program, "secrets", "create", "--dir", directory, "--regions", ",".join(regions)]
    subprocess.run([*command, *flags], check=True, stdout=subprocess.DEVNULL, timeout=START_S)
    return directory


def node_config(peers: Iterable[tuple[str, int, str]], **settings: Any) -> str:
    """The TOML for `meridian node`. A peer is a region, a node ID and a peer address."""
    lines = [f"{name} = {json.dumps(value, default=str)}" for name, value in settings.items()]
    lines += [f'[[regions.{region}]]\nid = {id}\naddress = "{at}"' for region, id, at in peers]
    return "\n".join(lines) + "\n"


def node_settings(secrets: Path, region: str, node_id: int, **others: Any) -> dict[str, Any]:
    """A node's identity and key files, and the other settings that are not None."""
    keys = {"cluster_secret_file": "cluster.key", "root_key_file": f"{region}.key"}
    settings = {"region": region, "node_id": node_id} | {k: secrets / v for k, v in keys.items()}
    return settings | {name: value for name, value in others.items() if value is not None}


def as_flags(settings: dict[str, Any]) -> list[str]:
    return [f"--{name.replace('_', '-')}={value}" for name, value in settings.items()]


def http_request(address: str, timeout_s: float, *request: Any) -> tuple[int, bytes]:
    """Sends a method and path, and optionally a body and headers. Returns the status and body."""
    with closing(http.client.HTTPConnection(address, timeout=timeout_s)) as connection:
        connection.request(*request)
        response = connection.getresponse()
        return response.status, response.read()


class ReservedPorts:
    """Ports that are bound but not listening: no other test gets them, and nodes can use them."""

    def __init__(self) -> None:
        self._sockets: list[socket.socket] = []

    def reserve(self) -> int:
        holder = socket.socket()
        self._sockets.append(holder)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        # Only Linux lets a node bind the port while this socket holds it.
        if sys.platform != "linux":
            holder.close()
        return port

    def close(self) -> None:
        for holder in self._sockets:
            holder.close()
