"""The replication links between the regions of a cluster."""

import json

from calls import create_key, eventually, replicate
from cluster import Cluster


def busy_links(cluster: Cluster) -> list[tuple[str, dict]]:
    """The links with a backlog or an error, which are those that `meridian status` lists."""
    regions = json.loads(cluster.get("/regions")[1])
    links = [(region["region"], it) for region in regions for it in region["replication"]]
    return [(source, it) for source, it in links if it["backlog"] or "last_error" in it]


def wait_for_idle_links(cluster: Cluster) -> None:
    """Waits until no region has anything to send, so that a fault causes no replication error.

    A new leader starts with a handshake on each link, which no status shows while it is pending.
    Changes are sent only after it, so a replica key proves that it has succeeded.
    """
    for source in cluster.regions:
        key = create_key(cluster.kms(source), MultiRegion=True)["KeyId"]
        for target in cluster.regions:
            if target != source:
                replicate(cluster.kms(source), key, cluster.kms(target))
    # The regions are not read at one instant, so one reading can miss the reply to a change.
    eventually(lambda: busy_links(cluster) + busy_links(cluster), [])
