//! The addresses at which nodes reach each other.

use meridian_kms::RegionName;
use meridian_raft::NodeId;

/// The address of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeAddress {
    /// Its ID in its region's group.
    pub id: NodeId,
    /// Where other nodes reach it in the peer network.
    pub peer_address: String,
}

/// The addresses of one region.
#[derive(Clone, Debug)]
pub struct RegionAddresses {
    pub region: RegionName,
    /// The port of the region itself, where one process serves it.
    pub address: Option<String>,
    pub nodes: Vec<NodeAddress>,
}

impl RegionAddresses {
    pub fn each(&self) -> impl Iterator<Item = (&RegionName, &NodeAddress)> {
        self.nodes.iter().map(|node| (&self.region, node))
    }
}
