"""The cluster of deploy/container/cluster.yaml, as podman-compose starts it."""

from __future__ import annotations

import json
import random
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from clients import Client
from machines import CLIENTS, DOOR, HEALTHY_S, REGIONS, sh, wait

FOLDER = Path(__file__).resolve().parents[2] / "deploy/container"
IMAGE = "meridian"
PROJECT = "tested"
# What was sent to a container that ended meanwhile is never answered.
CALL_S = 10.0
# The network that connects the regions.
BETWEEN = f"{PROJECT}_between"


class Container:
    """One node."""

    def __init__(self, region: str, node_id: int) -> None:
        self.region = region
        self.service = f"{region}-{node_id}"
        self.name = f"{PROJECT}_{self.service}_1"
        # None while it does not run, and perhaps another one afterwards.
        self.address: str | None = None

    def inspect(self) -> dict:
        return json.loads(sh("podman", "inspect", self.name))[0]

    def wait(self) -> None:
        """Until its own check says that it is healthy."""
        check = ("podman", "healthcheck", "run", self.name)
        wait(
            f"{self.name} is healthy",
            lambda: subprocess.run(check, capture_output=True).returncode == 0,
            HEALTHY_S,
        )
        networks = self.inspect()["NetworkSettings"]["Networks"]
        self.address = networks[f"{PROJECT}_{self.region}"]["IPAddress"]

    def stop(self) -> None:
        """Asks the node to end, as podman does with SIGTERM, and checks that it did."""
        sh("podman", "stop", self.name)
        self.address = None
        assert self.inspect()["State"]["ExitCode"] == 0, f"{self.name} was killed"

    def start(self) -> None:
        sh("podman", "start", self.name)
        self.wait()


class Containers:
    """All of them."""

    def __init__(self) -> None:
        self.all = [Container(region, node) for region in REGIONS for node in (1, 2, 3)]

    def of(self, region: str) -> list[Container]:
        return [it for it in self.all if it.region == region]

    def start(self) -> None:
        compose("up", "--detach")
        for container in self.all:
            container.wait()

    @contextmanager
    def cut_off(self, region: str) -> Iterator[None]:
        """The region is without its connection to the others."""
        cut = self.of(region)
        for container in cut:
            sh("podman", "network", "disconnect", BETWEEN, container.name)
        try:
            yield
        finally:
            for container in cut:
                alias = ("--alias", container.service)
                sh("podman", "network", "connect", *alias, BETWEEN, container.name)

    @contextmanager
    def silent_name_server(self, network: str) -> Iterator[None]:
        """A network's name server does not answer, as happens with podman's. Nodes have another
        one in their other network, and ask either first."""
        inspected = json.loads(sh("podman", "network", "inspect", f"{PROJECT}_{network}"))[0]
        rules = f"""table ip silent {{
            chain input {{
                type filter hook input priority 0
                ip daddr {inspected["subnets"][0]["gateway"]} udp dport 53 drop
            }}
        }}"""
        sh("nft", rules)
        try:
            yield
        finally:
            sh("nft", "delete", "table", "ip", "silent")


class NearClient(Client):
    """Calls a region at its own nodes, or through the front door."""

    def __init__(self, containers: Containers) -> None:
        super().__init__([], CALL_S)
        self._containers = containers

    def door(self, region: str) -> str:
        addresses = [it.address for it in self._containers.of(region) if it.address]
        return random.choice([f"127.0.0.1:{DOOR}", *(f"{it}:{CLIENTS}" for it in addresses)])


def compose(*command: str, file: str = "cluster.yaml") -> None:
    sh("podman-compose", "--project-name", PROJECT, "--file", FOLDER / file, *command)
