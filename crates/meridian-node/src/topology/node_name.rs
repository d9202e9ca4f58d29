//! The name of a node in certificates, faults and messages.

use std::str::FromStr;
use std::{fmt, io};

use meridian_kms::RegionName;
use meridian_raft::NodeId;

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeName {
    pub region: RegionName,
    pub id: NodeId,
}

impl NodeName {
    /// How its certificate names it.
    pub fn in_certificate(&self) -> String {
        format!("node-{}.{}", self.id, self.region)
    }
}

impl FromStr for NodeName {
    type Err = io::Error;

    /// The other way round.
    fn from_str(text: &str) -> io::Result<NodeName> {
        let parts = text.strip_prefix("node-").and_then(|it| it.split_once('.'));
        let name = parts.and_then(|(id, region)| {
            let (id, region) = (id.parse().ok()?, region.parse().ok()?);
            Some(NodeName { region, id })
        });
        name.ok_or_else(|| io::Error::other(format!("invalid node name {text:?}")))
    }
}

impl fmt::Display for NodeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {} of {}", self.id, self.region)
    }
}

/// How faults name a node.
pub fn node_name(region: &RegionName, node: NodeId) -> String {
    format!("{region}/{node}")
}

/// "us-east-1/2, us-east-1/3".
pub fn node_names(region: &RegionName, ids: &[NodeId]) -> String {
    let names: Vec<String> = ids.iter().map(|id| node_name(region, *id)).collect();
    names.join(", ")
}
