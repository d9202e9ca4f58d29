//! The addresses of all nodes of the cluster, and the connections to them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, RwLock, Weak};

use meridian_kms::{CommitResult, RegionName};
use meridian_proto::node::v1::node_client::NodeClient;
use meridian_raft::{Group, NodeId};
use tokio::sync::watch;
use tonic::transport::Channel;

use crate::peers::network::Network;
use crate::peers::peer_health::PeerHealth;
use crate::topology::addresses::{NodeAddress, RegionAddresses};
use crate::topology::node_name::NodeName;

/// A message between nodes may hold a long batch of log entries.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Where AWS has what is of no region.
const GLOBAL: &str = "us-east-1";

/// All nodes by region, and one connection to each, opened when it is first used.
pub struct Directory {
    home: RegionName,
    /// Some are founded while others run.
    regions: watch::Sender<Arc<Vec<RegionAddresses>>>,
    pub peer_health: Arc<PeerHealth>,
    connections: RwLock<Arc<Connections>>,
}

/// A network, and the channels that were opened on it.
struct Connections {
    network: Arc<Network>,
    channels: Mutex<HashMap<String, Channel>>,
    /// The nodes in this process, by peer address.
    local: RwLock<HashMap<String, Weak<Group<CommitResult>>>>,
}

impl Connections {
    fn new(network: Arc<Network>) -> Arc<Connections> {
        Arc::new(Connections {
            network,
            channels: Mutex::default(),
            local: RwLock::default(),
        })
    }
}

impl Directory {
    /// A directory of these regions, which keep their order.
    pub fn new(regions: Vec<RegionAddresses>, network: Arc<Network>) -> Directory {
        let mut names = regions.iter().map(|places| &places.region);
        let global = names.clone().find(|name| name.as_str() == GLOBAL);
        Directory {
            home: global
                .or(names.next())
                .cloned()
                .unwrap_or_else(|| GLOBAL.parse().expect("a region's name")),
            regions: watch::Sender::new(Arc::new(regions)),
            peer_health: Arc::default(),
            connections: RwLock::new(Connections::new(network)),
        }
    }

    /// A directory of the same regions that stays on the current network.
    pub fn pinned(&self) -> Directory {
        Directory {
            home: self.home.clone(),
            regions: self.regions.clone(),
            peer_health: self.peer_health.clone(),
            connections: RwLock::new(self.connections()),
        }
    }

    /// Moves to another network. Directories that were pinned before cannot reach it.
    pub fn replace_network(&self, network: Arc<Network>) {
        let connections = self.connections.write();
        *connections.unwrap_or_else(PoisonError::into_inner) = Connections::new(network);
    }

    fn connections(&self) -> Arc<Connections> {
        let connections = self.connections.read();
        connections.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Another region begins.
    pub fn add(&self, places: RegionAddresses) {
        let add = |regions: &mut Arc<Vec<RegionAddresses>>| Arc::make_mut(regions).push(places);
        self.regions.send_modify(add);
    }

    /// A region has not begun after all.
    pub fn remove(&self, region: &RegionName) {
        let remove = |regions: &mut Arc<Vec<RegionAddresses>>| {
            Arc::make_mut(regions).retain(|places| places.region != *region);
        };
        self.regions.send_modify(remove);
    }

    /// All regions, at once and whenever there is another one.
    pub fn follow(&self) -> watch::Receiver<Arc<Vec<RegionAddresses>>> {
        self.regions.subscribe()
    }

    /// All regions, in the order of the configuration.
    pub fn all(&self) -> Arc<Vec<RegionAddresses>> {
        self.regions.borrow().clone()
    }

    /// The regions' names, in the same order.
    pub fn names(&self) -> Vec<RegionName> {
        let all = self.all();
        all.iter().map(|places| places.region.clone()).collect()
    }

    /// The region that IAM writes to: us-east-1, as with AWS, if it was there from the start, else
    /// the first one.
    pub fn home(&self) -> &RegionName {
        &self.home
    }

    pub fn nodes(&self, region: &RegionName) -> Vec<NodeAddress> {
        let all = self.all();
        let found = all.iter().find(|places| places.region == *region);
        found.map_or_else(Vec::new, |places| places.nodes.clone())
    }

    /// The peer addresses of a region, in the order in which they are best asked.
    pub fn to_ask(&self, region: &RegionName) -> Vec<String> {
        let nodes = self.nodes(region).into_iter();
        let mut addresses: Vec<String> = nodes.map(|place| place.peer_address).collect();
        self.peer_health.sort(&mut addresses);
        addresses
    }

    /// The peer address of a node.
    pub fn address(&self, region: &RegionName, id: NodeId) -> Option<String> {
        let all = self.all();
        let mut nodes = all.iter().flat_map(RegionAddresses::each);
        let found = nodes.find(|(name, node)| *name == region && node.id == id);
        found.map(|(_, node)| node.peer_address.clone())
    }

    /// How the nodes reach each other.
    pub fn network(&self) -> Arc<Network> {
        self.connections().network.clone()
    }

    /// A node of this process has started at a peer address.
    pub fn set_local(&self, peer_address: &str, group: &Arc<Group<CommitResult>>) {
        let connections = self.connections();
        let mut local = connections
            .local
            .write()
            .unwrap_or_else(PoisonError::into_inner);
        local.insert(peer_address.to_owned(), Arc::downgrade(group));
    }

    /// The node at a peer address, if it is in this process. It may have stopped.
    pub fn local(&self, peer_address: &str) -> Option<Arc<Group<CommitResult>>> {
        let connections = self.connections();
        let local = connections
            .local
            .read()
            .unwrap_or_else(PoisonError::into_inner);
        local.get(peer_address)?.upgrade()
    }

    /// A client for the node at a peer address.
    pub fn client(&self, peer_address: &str) -> Result<NodeClient<Channel>, tonic::Status> {
        let connections = self.connections();
        let channels = connections.channels.lock();
        let mut channels = channels.unwrap_or_else(PoisonError::into_inner);
        let channel = match channels.get(peer_address) {
            Some(channel) => channel.clone(),
            None => {
                let node = self.node_at(peer_address).ok_or_else(|| {
                    tonic::Status::invalid_argument(format!("no node is at {peer_address}"))
                })?;
                let channel = connections.network.channel(node, peer_address);
                channels.insert(peer_address.to_owned(), channel.clone());
                channel
            }
        };
        Ok(NodeClient::new(channel)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX))
    }

    fn node_at(&self, peer_address: &str) -> Option<NodeName> {
        let all = self.all();
        let mut nodes = all.iter().flat_map(RegionAddresses::each);
        let (region, node) = nodes.find(|(_, node)| node.peer_address == peer_address)?;
        let (region, id) = (region.clone(), node.id);
        Some(NodeName { region, id })
    }
}
