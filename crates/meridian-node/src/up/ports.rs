//! Where the regions and nodes of a cluster in one process listen. Ports stay the same from start
//! to start: those of the regions follow the front door's, and the nodes' ports begin a hundred
//! after it.

use std::net::SocketAddr;

use meridian_kms::RegionName;
use tokio::net::TcpListener;

use crate::peers::listener::bind;
use crate::topology::addresses::{NodeAddress, RegionAddresses};
use crate::topology::node_name::node_name;

#[derive(Clone, Debug)]
pub struct RegionPlace {
    pub name: RegionName,
    /// Its own port: any of its nodes.
    pub address: SocketAddr,
    pub nodes: Vec<NodePlace>,
}

#[derive(Clone, Debug)]
pub struct NodePlace {
    /// Its ID in the region.
    pub id: u64,
    /// Its own port for clients.
    pub address: SocketAddr,
}

impl RegionPlace {
    /// The same for the other nodes.
    pub fn addresses(&self) -> RegionAddresses {
        let address = |node: &NodePlace| NodeAddress {
            id: node.id,
            peer_address: node_name(&self.name, node.id),
        };
        RegionAddresses {
            region: self.name.clone(),
            address: Some(self.address.to_string()),
            nodes: self.nodes.iter().map(address).collect(),
        }
    }
}

/// A region's listeners: its own, and those of its nodes.
pub struct RegionListeners {
    /// For clients of the region.
    pub region: TcpListener,
    /// For clients of its nodes, from node 1 on.
    pub nodes: Vec<TcpListener>,
}

/// Binds the ports of the region that is the `at`th, counted from 0.
///
/// # Errors
/// There is no free port.
pub async fn bind_region(
    front: &SocketAddr,
    at: u16,
    name: &RegionName,
    nodes: u64,
) -> anyhow::Result<(RegionPlace, RegionListeners)> {
    let region = bind_near(front, 1 + at).await?;
    let mut place = RegionPlace {
        name: name.clone(),
        address: region.local_addr()?,
        nodes: Vec::new(),
    };
    let mut listeners = Vec::new();
    for id in 1..=nodes {
        let clients = bind_near(front, 100 + at * 10 + u16::try_from(id)?).await?;
        let address = clients.local_addr()?;
        place.nodes.push(NodePlace { id, address });
        listeners.push(clients);
    }
    let nodes = listeners;
    Ok((place, RegionListeners { region, nodes }))
}

/// Binds a port at a distance from the front door's; any free one if it is taken.
async fn bind_near(front: &SocketAddr, offset: u16) -> anyhow::Result<TcpListener> {
    let port = match front.port() {
        0 => 0,
        port => port.checked_add(offset).unwrap_or(0),
    };
    match TcpListener::bind(SocketAddr::new(front.ip(), port)).await {
        Ok(listener) => Ok(listener),
        Err(_) => bind(&SocketAddr::new(front.ip(), 0).to_string()).await,
    }
}
