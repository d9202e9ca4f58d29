"""A region whose members are no longer those of its configuration."""

from __future__ import annotations

import json
import re
from pathlib import Path

from processes import EU, US, Cluster, Json, configure_nodes, create_secrets, nodes, wait_for
from surface import fields
from workload import Workload

# Node 2 keeps the changes in its log, and node 3 in a Raft snapshot.
FOUNDERS = {
    (EU, 1): "",
    (US, 1): "",
    (US, 2): "",
    (US, 3): "compaction_entries = 5\ncompaction_keep_entries = 1\n",
}
ALL_NODES = FOUNDERS | {(US, 4): "joins = true\n"}


def voters(cluster: Cluster) -> list[str]:
    members = json.loads(cluster.http("GET", "/members"))["members"]
    voting = (it for it in members if it["role"] in ("leader", "follower"))
    return sorted(f"{it['region']}/{it['id']}" for it in voting)


def change_members(program: Path, directory: Path) -> Json:
    """Replaces node 1 with node 4, and kills the cluster. Returns the fields of the commands'
    output, the members, and reads with their responses."""
    configure_nodes(directory, ALL_NODES)
    configure_nodes(directory, FOUNDERS)
    create_secrets(program, directory)
    for certificate in directory.glob("secrets/*.pem"):
        certificate.unlink()
    with nodes(program, directory) as cluster:
        workload = Workload(cluster)
        workload.encrypt(workload.imported("before the changes", EU), EU)
        joining = (directory / f"{US}-node-4.running").read_text()
        [address] = re.findall(r'peer_listen = "(.*)"', joining)
        printed = {}
        for command in [
            ("add", f"{US}/4", f"--peer-address={address}"),
            ("update", f"{US}/4", f"--peer-address={address}"),
            ("remove", f"{US}/1"),
            ("list",),
        ]:
            text = wait_for(lambda it=command: cluster.command("member", *it, "--output=json"))
            printed[command[0]] = fields(json.loads(text))
        for _ in range(3):
            workload.encrypt(workload.imported("after the changes", EU), EU)
        result = {"printed": printed, "voters": voters(cluster)}
        result["reads"] = workload.read_back(cluster, (US, EU))["reads"]
    # The ports differ in each run, so every node needs the address of node 4. Only the data says
    # that node 1 was removed.
    configure_nodes(directory, ALL_NODES)
    return result
