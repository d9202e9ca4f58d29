"""A cluster of `meridian node` processes, of any size."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from pathlib import Path

from calls import eventually
from cluster import CALL_S, Cluster, binary


def meridian(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binary(), *arguments], capture_output=True, text=True, timeout=CALL_S)


def create_secrets(directory: Path, *regions: str) -> Path:
    created = meridian("secrets", "create", "--dir", directory, "--regions", ",".join(regions))
    assert created.returncode == 0, created.stderr
    return directory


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


class NodeProcesses(Cluster):
    """Clients use the cluster endpoint of the first region's first node."""

    def __init__(self, directory: Path, sizes: dict[str, int], secrets: Path, settings: str = ""):
        super().__init__(directory, tuple(sizes), nodes_per_region=0)
        directory.mkdir(exist_ok=True)
        self.secrets = secrets
        self.nodes = [(region, id + 1) for region, size in sizes.items() for id in range(size)]
        self.processes: dict[tuple[str, int], subprocess.Popen[bytes]] = {}
        self._reserved = ReservedPorts()
        reserve = self._reserved.reserve
        self.port = reserve()
        self._ports = {it: (reserve(), reserve()) for it in self.nodes}
        peers = (
            f'[[regions.{region}]]\nid = {id}\naddress = "127.0.0.1:{ports[1]}"\n'
            for (region, id), ports in self._ports.items()
        )
        self.config = directory / "node.toml"
        # For nodes that do not use the shared file.
        self.own_configs: dict[tuple[str, int], Path] = {}
        shared = f'allow_chaos = true\nfsync = "process-crash"\n{settings}\n'
        self.config.write_text(shared + "".join(peers))

    def peer_port(self, region: str, id: int) -> int:
        return self._ports[region, id][1]

    def node_address(self, region: str, id: int) -> str:
        return f"127.0.0.1:{self._ports[region, id][0]}"

    def data_dir(self, region: str, id: int) -> Path:
        return self._directory / f"{region}-{id}"

    def flags_of_node(self, region: str, id: int) -> list[str | Path]:
        clients, peers = self._ports[region, id]
        return [
            *("--config", self.own_configs.get((region, id), self.config)),
            *("--region", region, "--node-id", str(id)),
            *("--listen", f"127.0.0.1:{clients}", "--peer-listen", f"127.0.0.1:{peers}"),
            *("--data-dir", self.data_dir(region, id)),
            *("--cluster-secret-file", self.secrets / "cluster.key"),
            *("--root-key-file", self.secrets / f"{region}.key"),
            *(("--front-door", self.address) if (region, id) == self.nodes[0] else ()),
        ]

    def start_node(self, region: str, id: int) -> None:
        command = [binary(), "node", *self.flags_of_node(region, id)]
        with self._log.open("ab") as log:
            self.processes[region, id] = subprocess.Popen(
                command, env=os.environ | {"NO_COLOR": "1"}, stdout=log, stderr=log
            )

    def kill_node(self, region: str, id: int) -> None:
        process = self.processes.pop((region, id))
        process.kill()
        process.wait()

    def start(self) -> None:
        for node in self.nodes:
            self.start_node(*node)
        self.wait_until_healthy()

    def wait_until_healthy(self) -> None:
        def status() -> int | None:
            assert all(it.poll() is None for it in self.processes.values()), self.log()
            try:
                return self.get("/health")[0]
            except ConnectionError:
                return None

        eventually(status, 200)

    def stop(self) -> None:
        for node in list(self.processes):
            self.kill_node(*node)
        self._reserved.close()

    def log(self) -> str:
        """What all nodes have printed."""
        return self._log.read_text()
