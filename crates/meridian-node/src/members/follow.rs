//! Keeps the directory, the members file and the node's own problem in line with its Raft group.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use meridian_proto::node::v1::NodeProblem;
use meridian_raft::{Members, NodeId, Role};

use crate::disk::members_file;
use crate::peers::directory::Directory;
use crate::peers::node_problem::{self, LEARNER};
use crate::peers::secret_check::{Secret, SecretCheck};
use crate::state::raft_node::RaftNode;
use crate::topology::members::{RegionMembers, Source};
use crate::topology::node_name::NodeName;

/// How often the results of secret checks are looked at, and a failed write is retried.
const EVERY: Duration = Duration::from_secs(1);

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>) {
    let mut membership = node.group.membership_watch();
    let mut status = node.watch_status();
    loop {
        update(&node);
        let changed = tokio::select! {
            changed = membership.changed() => changed,
            changed = status.changed() => changed,
            () = tokio::time::sleep(EVERY) => Ok(()),
        };
        if changed.is_err() {
            return;
        }
    }
}

/// Brings the directory and the node's problem up to date now.
pub fn update(node: &RaftNode) {
    let members = node.group.membership();
    if members.is_known() {
        let members = RegionMembers::from_raft(&node.region, &members);
        node.directory.learn(members, Source::Region);
    }
    let problem = problem(node, &members);
    if node.directory.own_problem.set(problem.clone()) {
        match problem {
            None => tracing::info!("node {} of {} is a member", node.id, node.region),
            Some(it) if it.status == LEARNER => tracing::info!("{}", it.message),
            Some(it) => tracing::error!("{}", it.message),
        }
    }
}

fn problem(node: &RaftNode, members: &Members) -> Option<NodeProblem> {
    let network = node.directory.network();
    let check = network.secret_check()?;
    let name: &NodeName = check.node();
    let status = node.group.status();
    if !status.excluded_by.is_empty() {
        let keys = node.view.applied().keys().len();
        return Some(node_problem::other_group(name, keys, &status.excluded_by));
    }
    let has_data = status.last_log > 0;
    let voters = node.directory.nodes(&node.region);
    let voters: Vec<NodeId> = voters.iter().map(|it| it.id).collect();
    if let Some(secret) = wrong_secret(check, &voters, has_data) {
        return Some(node_problem::wrong_secret(name, secret));
    }
    match members.role(node.id) {
        Some(Role::Voter) => None,
        Some(Role::Learner) => Some(node_problem::learner(name)),
        None if !members.is_known() => None,
        None => {
            let address = node.directory.address(&node.region, node.id);
            let never_added = node_problem::never_added(name, &address.unwrap_or_default());
            // While it is added, it first copies the entries from before it was a member.
            let is_new = node.directory.own_problem.get().as_ref() == Some(&never_added);
            Some(match has_data && !is_new {
                true => node_problem::removed(name),
                false => never_added,
            })
        }
    }
}

/// A mismatch does not say which side is wrong. This node is, if it is outvoted; one without data
/// also yields to fewer than a majority.
fn wrong_secret(check: &SecretCheck, voters: &[NodeId], has_data: bool) -> Option<Secret> {
    let others = || voters.iter().filter(|id| **id != check.node().id);
    let differing: Vec<Secret> = others().filter_map(|id| check.mismatch(*id)).collect();
    let matching = others().filter(|id| check.matches(**id)).count();
    let is_wrong = match has_data {
        true => 2 * differing.len() > voters.len(),
        false => differing.len() > matching,
    };
    differing.first().copied().filter(|_| is_wrong)
}

/// Writes the members file whenever the members of any region change. Runs until the node stops.
pub async fn save(directory: Arc<Directory>, data_dir: PathBuf) {
    let mut watched = directory.watch_members();
    let mut has_warned = false;
    loop {
        let (known, data_dir) = (watched.borrow_and_update().clone(), data_dir.clone());
        let write = move || members_file::write(&data_dir, &known);
        if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
            if !std::mem::replace(&mut has_warned, true) {
                tracing::warn!(%error, "cannot save the members of the regions; retrying");
            }
            tokio::time::sleep(EVERY).await;
        } else if watched.changed().await.is_err() {
            return;
        }
    }
}
