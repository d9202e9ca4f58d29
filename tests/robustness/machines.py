"""Processes, each on a machine of its own as far as it can tell: an address, a disk that may be
full, a clock that may be wrong. All of it ends with the namespaces that `run` makes."""

from __future__ import annotations

import glob
import http.client
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from cluster import AP, EU, US, binary
from launcher import STOP_S, Process, as_flags, create_secrets, http_request
from launcher import node_config, node_settings, wait

REGIONS = (US, EU, AP)
CLIENTS, DOOR, PEERS = 4600, 4599, 4700
DISK_BYTES = 64 << 20
HEALTHY_S = 60.0
# Entries that a node may be behind its leader under load.
LAG_MAX = 20
# Those that no run is too short for.
PROMISES = (
    "R3 never backwards",
    "R4 one primary",
    "R5 nothing acknowledged is lost",
    "R7 convergence",
    "key states",
    "linearizable per key",
)


class Machine:
    """One node, with all that its operating system gives it."""

    def __init__(self, directory: Path, network: str, region: str, node_id: int) -> None:
        self.region = region
        self.id = node_id
        self.name = f"{region}-{node_id}"
        self.address = f"{network}.{REGIONS.index(region) + 1}.{node_id}"
        self.namespace = f"{self.name}.{network}"
        self.directory = directory
        self.disk = directory / "disks" / self.name
        self.data = self.disk / "data"
        self.log = directory / "logs" / self.name
        self.config = directory / f"{self.name}.toml"
        self._clock = directory / f"{self.name}.clock"
        self.process: Process | None = None

    def __repr__(self) -> str:
        return self.name

    def connect(self) -> None:
        """Makes its network and its disk."""
        port = f"to-{self.address}"
        its = ("ip", "-n", self.namespace)
        sh("ip", "netns", "add", self.namespace)
        other_end = ("peer", "name", "eth0", "netns", self.namespace)
        sh("ip", "link", "add", port, "type", "veth", *other_end)
        sh("ip", "link", "set", port, "master", "switch", "up")
        sh(*its, "address", "add", f"{self.address}/16", "dev", "eth0")
        sh(*its, "link", "set", "eth0", "up")
        sh(*its, "link", "set", "lo", "up")
        self.disk.mkdir(parents=True)
        sh("mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", str(self.disk))

    def start(self) -> None:
        """Starts its node, if it does not run."""
        if self.runs():
            return
        secrets = self.directory / "secrets"
        command = [
            *("ip", "netns", "exec", self.namespace, "env", f"LD_PRELOAD={faketime()}"),
            *(binary(), "node", "--config", self.config),
            *as_flags(node_settings(secrets, self.region, self.id)),
            *("--listen", f"{self.address}:{CLIENTS}", "--front-door", f"{self.address}:{DOOR}"),
            *("--peer-listen", f"{self.address}:{PEERS}", "--data-dir", self.data),
            *("--node-certificate-file", secrets / f"{self.region}-node-{self.id}.pem"),
        ]
        # Whoever runs the tests may have a cluster of their own.
        environment = {it: value for it, value in os.environ.items() if "MERIDIAN" not in it}
        environment |= {
            "FAKETIME_TIMESTAMP_FILE": str(self._clock),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
        if not self._clock.exists():
            self.move_clock("+0")
        self.process = Process(command, self.log, env=environment)

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def kill(self) -> None:
        """Ends the node as a crash would."""
        if self.process is not None:
            self.process.kill()

    def stop(self) -> None:
        """Asks the node to end, and waits until it has."""
        self.ask_to_end().wait(STOP_S)

    def ask_to_end(self) -> Process:
        assert self.process is not None
        self.process.terminate()
        return self.process

    def move_clock(self, by: str) -> None:
        """Sets the clock off by a time such as "+40d", which the node sees within a second."""
        new = self._clock.with_suffix(".new")
        new.write_text(by)
        new.replace(self._clock)

    def gauges(self) -> dict[str, int]:
        """What the node says of itself in /metrics; nothing while it does not answer."""
        try:
            page = self.get("/metrics")[1]
        except (OSError, http.client.HTTPException):
            return {}
        samples = re.findall(r"^meridian_(\w+)\{[^}]*\} (\d+)$", page, re.MULTILINE)
        return {name: int(value) for name, value in samples}

    def get(self, path: str, timeout_s: float = 5.0) -> tuple[int, str]:
        status, body = http_request(f"{self.address}:{CLIENTS}", timeout_s, "GET", path)
        return status, body.decode()

    def is_healthy(self) -> bool:
        """Whether it says that every region has a leader."""
        assert self.runs(), f"{self} has ended: {self.said()[-2000:]}"
        try:
            return self.get("/health")[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def is_with(self, leader: Machine) -> bool:
        """Whether it has all that the leader of its region has by now."""
        wanted = leader.gauges().get("raft_applied_index")
        own = self.gauges().get("raft_applied_index", -1)
        return wanted is not None and own >= wanted - LAG_MAX

    def memory_bytes(self) -> int:
        """What the process holds."""
        assert self.process is not None
        pages = Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]
        return int(pages) * os.sysconf("SC_PAGE_SIZE")

    def said(self) -> str:
        return self.log.read_text(errors="replace")


class Machines:
    """A cluster of three regions."""

    def __init__(self, directory: Path, network: str, nodes_per_region: int) -> None:
        self.directory = directory
        self.network = network
        self.record = directory / "record"
        self.ids = range(1, nodes_per_region + 1)
        self.all = [Machine(directory, network, it, node) for it in REGIONS for node in self.ids]

    def of(self, region: str) -> list[Machine]:
        return [it for it in self.all if it.region == region]

    def start(self) -> None:
        """Sets all machines up, and starts their nodes."""
        (self.directory / "logs").mkdir()
        sh("ip", "address", "add", f"{self.network}.0.1/16", "dev", "switch")
        create_secrets(binary(), self.directory / "secrets", REGIONS)
        for machine in self.all:
            machine.connect()
            machine.config.write_text(self.config())
        self.start_all()

    def config(self) -> str:
        """The configuration that all nodes share."""
        peers = [(it.region, it.id, f"{it.address}:{PEERS}") for it in self.all]
        compaction = {"compaction_entries": 200, "compaction_keep_entries": 50}
        return node_config(peers, public=True, record_dir=self.record, **compaction)

    def start_all(self) -> None:
        """Starts what does not run, and waits until every region has a leader and all its nodes."""
        for machine in self.all:
            machine.start()
        for machine in self.all:
            wait(f"all regions have leaders, says {machine}", machine.is_healthy, HEALTHY_S)
        for region in REGIONS:
            for machine in self.of(region):
                here = f"{machine} has what its region has"
                wait(here, lambda: machine.is_with(self.leader(region)), HEALTHY_S)

    def leader(self, region: str) -> Machine:
        """The machine that leads a region, as most of its nodes say."""
        machines = self.of(region)

        def named() -> int | None:
            leaders = [it.gauges().get("raft_leader", 0) for it in machines]
            return next((it for it in self.ids if leaders.count(it) > len(machines) // 2), None)

        leader = wait(f"{region} has a leader", named, HEALTHY_S)
        return machines[leader - 1]

    def kill(self) -> None:
        for machine in self.all:
            machine.kill()

    def judge(self) -> None:
        """Ends all nodes, and checks every promise in what they have recorded."""
        self.kill()
        verdict = json.loads(sh(binary(), "judge", "--output", "json", self.record))
        assert verdict["violation"] is None
        missed = [it for it in PROMISES if not verdict["checked"].get(it)]
        assert not missed, f"never checked: {missed}"


def sh(*command: Any) -> str:
    """Runs a command, which must succeed."""
    finished = subprocess.run([str(it) for it in command], capture_output=True, text=True)
    assert finished.returncode == 0, f"{command}: {finished.stdout}{finished.stderr}"
    return finished.stdout


def faketime() -> str:
    return glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0]
