//! The addresses of all nodes of the cluster, and the connections to them.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, RwLock, Weak};

use meridian_kms::{CommitResult, RegionName};
use meridian_proto::node::v1::members_client::MembersClient;
use meridian_proto::node::v1::node_client::NodeClient;
use meridian_raft::{Group, NodeId};
use tokio::sync::watch;
use tonic::transport::Channel;

use crate::peers::network::Network;
use crate::peers::node_problem::OwnProblem;
use crate::peers::peer_health::PeerHealth;
use crate::topology::addresses::{NodeAddress, RegionAddresses};
use crate::topology::members::{KnownMembers, RegionMembers, Source};
use crate::topology::node_name::NodeName;

/// A message between nodes may hold a long batch of log entries.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Where AWS has what is of no region.
const GLOBAL: &str = "us-east-1";

/// All nodes by region, and one connection to each, opened when it is first used.
pub struct Directory {
    home: RegionName,
    /// Overrides `home`, which changes with the configured regions.
    original_home: Arc<OnceLock<RegionName>>,
    /// The voters. Regions are founded, and their members change, while others run.
    regions: watch::Sender<Arc<Vec<RegionAddresses>>>,
    /// What the voters of a cluster of processes are derived from.
    known: watch::Sender<KnownMembers>,
    pub peer_health: Arc<PeerHealth>,
    pub own_problem: Arc<OwnProblem>,
    connections: RwLock<Arc<Connections>>,
}

/// A network, and the channels that were opened on it.
struct Connections {
    network: Arc<Network>,
    /// By address, and the node whose certificate is expected there: addresses are reused.
    channels: Mutex<HashMap<String, Vec<(NodeName, Channel)>>>,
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
            original_home: Arc::default(),
            known: watch::Sender::new(KnownMembers::new(&regions)),
            regions: watch::Sender::new(Arc::new(regions)),
            own_problem: Arc::default(),
            peer_health: Arc::default(),
            connections: RwLock::new(Connections::new(network)),
        }
    }

    /// A directory of the same regions that stays on the current network.
    pub fn pinned(&self) -> Directory {
        Directory {
            home: self.home.clone(),
            original_home: self.original_home.clone(),
            regions: self.regions.clone(),
            known: self.known.clone(),
            own_problem: self.own_problem.clone(),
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

    /// Takes note of a region's members.
    pub fn learn(&self, members: RegionMembers, source: Source) {
        self.change_members(|known| known.learn(members, source));
    }

    /// Takes over the members that this node knew before it was restarted.
    pub fn restore(&self, saved: KnownMembers) {
        self.change_members(|known| {
            known.restore(saved);
            true
        });
    }

    fn change_members(&self, change: impl FnOnce(&mut KnownMembers) -> bool) {
        let has_changed = self.known.send_if_modified(|known| {
            let has_changed = change(known);
            if has_changed {
                self.regions.send_modify(|regions| {
                    for it in Arc::make_mut(regions) {
                        if let Some(voters) = known.voters(&it.region) {
                            it.nodes = voters;
                        }
                    }
                });
            }
            has_changed
        });
        if has_changed {
            let connections = self.connections();
            let channels = connections.channels.lock();
            let mut channels = channels.unwrap_or_else(PoisonError::into_inner);
            channels.retain(|address, _| self.node_at(address).is_some());
        }
    }

    /// The members of a region, unless only the configuration is known.
    pub fn members(&self, region: &RegionName) -> Option<RegionMembers> {
        self.known.borrow().learned().get(region).cloned()
    }

    pub fn watch_members(&self) -> watch::Receiver<KnownMembers> {
        self.known.subscribe()
    }

    /// The learners of a region, and the nodes that are only configured.
    pub fn non_voters(&self, region: &RegionName) -> Vec<NodeAddress> {
        self.known.borrow().non_voters(region)
    }

    /// Whether all nodes of the cluster are in this process.
    pub fn is_in_process(&self) -> bool {
        matches!(*self.network(), Network::Pipes(_))
    }

    /// All regions, at once and whenever they change.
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
        self.original_home.get().unwrap_or(&self.home)
    }

    /// The first region that differs from the configuration's choice stays.
    pub fn keep_home(&self, region: RegionName) {
        if region != self.home {
            self.original_home.get_or_init(|| region);
        }
    }

    /// The voters of a region.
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
        match nodes.find(|(name, node)| *name == region && node.id == id) {
            Some((_, node)) => Some(node.peer_address.clone()).filter(|it| !it.is_empty()),
            None => self.known.borrow().address(region, id).map(str::to_owned),
        }
    }

    /// The address to use in place of one from the Raft log: an edited configuration overrides it.
    pub fn reached_at(&self, region: &RegionName, id: NodeId, replicated: &str) -> String {
        let known = self.known.borrow();
        known.reached_at(region, id, replicated).to_owned()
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
        self.channel(peer_address).map(node_client)
    }

    /// A client for a node at an address from the Raft log. The directory need not list it.
    pub fn client_to(
        &self,
        region: &RegionName,
        id: NodeId,
        replicated: &str,
    ) -> NodeClient<Channel> {
        node_client(self.channel_to(region, id, replicated))
    }

    pub fn members_client(
        &self,
        peer_address: &str,
    ) -> Result<MembersClient<Channel>, tonic::Status> {
        self.channel(peer_address).map(MembersClient::new)
    }

    /// The connection to the node at a peer address.
    pub fn channel(&self, peer_address: &str) -> Result<Channel, tonic::Status> {
        let node = self.node_at(peer_address).ok_or_else(|| {
            tonic::Status::invalid_argument(format!("no node is at {peer_address}"))
        })?;
        Ok(self.open(node, peer_address))
    }

    /// The connection of [`Directory::client_to`].
    pub fn channel_to(&self, region: &RegionName, id: NodeId, replicated: &str) -> Channel {
        let address = self.reached_at(region, id, replicated);
        let region = region.clone();
        self.open(NodeName { region, id }, &address)
    }

    fn open(&self, node: NodeName, address: &str) -> Channel {
        let connections = self.connections();
        let channels = connections.channels.lock();
        let mut channels = channels.unwrap_or_else(PoisonError::into_inner);
        let mut there = channels.get(address).into_iter().flatten();
        if let Some((_, channel)) = there.find(|(name, _)| *name == node) {
            return channel.clone();
        }
        let channel = connections.network.channel(node.clone(), address);
        let there = channels.entry(address.to_owned()).or_default();
        there.push((node, channel.clone()));
        channel
    }

    fn node_at(&self, peer_address: &str) -> Option<NodeName> {
        let all = self.all();
        let find = |region: &RegionName, nodes: &[NodeAddress]| {
            let id = nodes.iter().find(|it| it.peer_address == peer_address)?.id;
            let region = region.clone();
            Some(NodeName { region, id })
        };
        let voter = all.iter().find_map(|it| find(&it.region, &it.nodes));
        let non_voter = |it: &RegionAddresses| find(&it.region, &self.non_voters(&it.region));
        voter.or_else(|| all.iter().find_map(non_voter))
    }
}

fn node_client(channel: Channel) -> NodeClient<Channel> {
    NodeClient::new(channel)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}
