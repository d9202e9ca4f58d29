//! Tells other regions who the members of this one are, and learns theirs.
//!
//! A leader announces its members to all nodes of the other regions, which reaches those that have
//! none of its addresses any more. A node that hears nothing from a region asks the others, which
//! helps one that no leader knows yet.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use meridian_kms::RegionName;
use meridian_proto::node::v1;
use tokio::time::{Instant, timeout};

use crate::background::leadership::until_leading;
use crate::members::follow;
use crate::members::survey::describe;
use crate::peers::directory::Directory;
use crate::state::raft_node::RaftNode;
use crate::topology::addresses::RegionAddresses;
use crate::topology::members::{RegionMembers, Source};

/// How often a leader repeats its announcement, and a node asks about silent regions.
const EVERY: Duration = Duration::from_secs(2);

/// A region is silent if its leader has missed two announcements.
const SILENT_AFTER: Duration = Duration::from_secs(5);

const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// When the leader of each other region last announced its members to this node.
#[derive(Default)]
pub struct Announcements(Mutex<HashMap<RegionName, Instant>>);

impl Announcements {
    pub fn receive(&self, directory: &Directory, members: RegionMembers) {
        let mut heard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        heard.insert(members.region.clone(), Instant::now());
        directory.learn(members, Source::Region);
    }

    fn is_silent(&self, region: &RegionName) -> bool {
        let heard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let heard = heard.get(region);
        heard.is_none_or(|at| at.elapsed() > SILENT_AFTER)
    }
}

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>, announcements: Arc<Announcements>) {
    let announcing = async {
        let mut status = node.watch_status();
        while until_leading(&mut status).await {
            announce(&node).await;
            tokio::time::sleep(EVERY).await;
        }
    };
    let asking = async {
        loop {
            ask_about_unknown(&node, &announcements).await;
            tokio::time::sleep(EVERY).await;
        }
    };
    tokio::select! {
        () = announcing => {}
        () = asking => {}
    }
}

/// Tells the nodes of all other regions, if this node is the leader.
pub async fn announce(node: &RaftNode) {
    let all = node.directory.all();
    // A leader that was replaced may know only outdated members.
    if all.len() == 1 || node.group.read_index().await.is_err() {
        return;
    }
    follow::update(node);
    let Some(members) = node.directory.members(&node.region) else {
        return;
    };
    let message = &members.into_proto();
    let others = all.iter().filter(|it| it.region != node.region);
    let told = others.flat_map(|it| &it.nodes).map(|other| async move {
        if let Ok(mut client) = node.directory.members_client(&other.peer_address) {
            // The next announcement reaches a node that misses this one.
            let _ = timeout(ANSWER_WITHIN, client.announce(message.clone())).await;
        }
    });
    join_all(told.collect::<Vec<_>>()).await;
}

async fn ask_about_unknown(node: &RaftNode, announcements: &Announcements) {
    let own_log = node.group.membership();
    let is_unknown = |it: &&RegionAddresses| match it.region == node.region {
        true => it.nodes.iter().any(|node| node.peer_address.is_empty()),
        false => announcements.is_silent(&it.region),
    };
    let all = node.directory.all();
    let unknown = all.iter().filter(is_unknown);
    let unknown: Vec<RegionName> = unknown.map(|it| it.region.clone()).collect();
    if unknown.is_empty() {
        return;
    }
    for members in ask_all(&node.directory).await {
        // For its own region this node needs only addresses: its log says who the members are.
        let is_usable = members.region != node.region || members.log_index <= own_log.index;
        if is_usable && unknown.contains(&members.region) {
            node.directory.learn(members, Source::Cache);
        }
    }
}

/// What all other nodes remember of the members of any region.
pub async fn ask_all(directory: &Directory) -> Vec<RegionMembers> {
    let responses = describe_all(directory).await;
    let regions = responses.into_iter().flat_map(|it| it.regions);
    regions.filter_map(RegionMembers::from_proto).collect()
}

/// The responses of all nodes that are up.
pub async fn describe_all(directory: &Directory) -> Vec<v1::DescribeResponse> {
    let all = directory.all();
    let nodes = all.iter().flat_map(|it| &it.nodes);
    let asked: Vec<_> = nodes.map(|it| describe(directory, it)).collect();
    join_all(asked).await.into_iter().flatten().collect()
}
