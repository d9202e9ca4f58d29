//! The health of one node.
//!
//! The check makes a real linearizable read. For writes, the leader asks a majority whether it could
//! store an entry: a real write would make the log grow, and keep an idle region awake.

use std::time::Duration;

use futures::future::join;
use meridian_proto::node::v1::{
    CheckHealthResponse, CheckLeaderResponse, NodeProblem, ReadIndexRequest,
};
use meridian_proto::v1::Health;
use meridian_raft::{MemberState, NodeId, ROUND_TRIP_MAX};
use tokio::time::{Instant, timeout_at};

use crate::health::result::{CANNOT_WRITE, NO_LEADER, NO_SEED, NOT_RUNNING, describe};
use crate::seeding::progress::Seeding;
use crate::state::raft_node::{ASK_TIMEOUT, RaftNode};
use crate::topology::node_name::node_name;

/// The read, and then two round trips to catch up or to find the cause.
pub const CHECK_TIMEOUT: Duration = ASK_TIMEOUT.saturating_add(ROUND_TRIP_MAX.saturating_mul(2));

/// Writes count as failing when nothing was committed for this long, whatever the members say.
const COMMIT_STALL_MAX: Duration = Duration::from_secs(4);

/// Whether a read and a write at this node would succeed now.
pub async fn check_node(node: &RaftNode, seeding: &Seeding) -> Health {
    let (name, began) = (node_name(&node.region, node.id), Instant::now());
    if let Some(problem) = node.directory.own_problem.get() {
        return Health::down(problem.status, problem.message);
    }
    if let Some(reason) = node.group.status().fatal {
        return Health::down(NOT_RUNNING, format!("{name} has failed: {reason}"));
    }
    if node.faults.condition(node.region.as_str(), node.id).paused {
        return Health::down(NO_LEADER, format!("{name} is paused by a fault"));
    }
    let deadline = began + ASK_TIMEOUT;
    let Ok(Some(leader)) = timeout_at(deadline, confirm(node, seeding, deadline)).await else {
        return Health::down(NO_LEADER, why_no_leader(node).await);
    };
    let left = CHECK_TIMEOUT.saturating_sub(began.elapsed());
    if !node.wait_applied(leader.index, left).await {
        let message = format!("{name} has not applied the region's log yet");
        return Health::down("catching up", message);
    }
    if !leader.seeded && !seeding.is_done(&node.region) {
        let cause = leader.write_problem.map(|it| format!(": {}", it.message));
        let cause = cause.unwrap_or_default();
        return Health::down(
            NO_SEED,
            format!("{} is still loading the seed file{cause}", node.region),
        );
    }
    let (problem, reads) = (leader.write_problem, true);
    CheckHealthResponse { problem, reads }.into()
}

/// Like a request, it retries after a lost message. Unlike one, it waits for no election.
async fn confirm(
    node: &RaftNode,
    seeding: &Seeding,
    deadline: Instant,
) -> Option<CheckLeaderResponse> {
    while Instant::now() < deadline {
        let status = node.group.status();
        let response = match status.leader.filter(|_| status.unreachable.is_empty())? {
            leader if leader == node.id => check_leader(node, seeding).await,
            leader => ask_leader(node, leader).await,
        };
        if response.is_some() {
            return response;
        }
        node.pause(deadline).await;
    }
    None
}

async fn ask_leader(node: &RaftNode, leader: NodeId) -> Option<CheckLeaderResponse> {
    let address = node.directory.address(&node.region, leader)?;
    let (client, group) = (
        node.directory.client(&address).ok()?,
        node.group.group_tag(),
    );
    let response = node.ask_node(leader, ASK_TIMEOUT, move || {
        let (mut client, group) = (client.clone(), group.clone());
        Box::pin(async move { client.check_leader(ReadIndexRequest { group }).await })
    });
    Some(response.await.ok()?.into_inner())
}

/// The leader's part. `None` unless a majority confirms that this node leads.
pub async fn check_leader(node: &RaftNode, seeding: &Seeding) -> Option<CheckLeaderResponse> {
    let (index, write_problem) = join(node.group.read_index(), write_problem(node)).await;
    Some(CheckLeaderResponse {
        index: index.ok()?,
        seeded: seeding.is_done(&node.region),
        write_problem,
    })
}

async fn write_problem(leader: &RaftNode) -> Option<NodeProblem> {
    let name = node_name(&leader.region, leader.id);
    // A lost probe alone proves nothing, since the read shows that a majority responds.
    let is_cause = |it: &MemberState| {
        !matches!(
            it,
            MemberState::Ready | MemberState::NoResponse | MemberState::Down
        )
    };
    let states = leader.group.probe_quorum().await.err();
    let (status, message) = match states.filter(|it| it.values().any(is_cause)) {
        Some(states) => {
            let is_full = states.values().any(|it| *it == MemberState::DiskFull);
            let status = if is_full { "disk full" } else { CANNOT_WRITE };
            (status, describe(&leader.region, &states))
        }
        None if leader.group.commit_stall() > COMMIT_STALL_MAX => {
            let cause = "its disks or links are too slow";
            let region = &leader.region;
            (
                CANNOT_WRITE,
                format!("{region} has committed nothing for {COMMIT_STALL_MAX:?}: {cause}"),
            )
        }
        None if !leader.view.clock().is_agreed() => (
            CANNOT_WRITE,
            format!("no majority has confirmed the clock of the leader {name}"),
        ),
        None => return None,
    };
    let status = status.to_owned();
    Some(NodeProblem { status, message })
}

async fn why_no_leader(node: &RaftNode) -> String {
    let name = node_name(&node.region, node.id);
    match (node.group.probe_quorum().await, node.group.status().leader) {
        (Err(states), _) => format!(
            "{name} has no majority: {}",
            describe(&node.region, &states)
        ),
        (Ok(()), None) => format!("{name} is waiting for a leader"),
        (Ok(()), Some(leader)) => {
            let leader = node_name(&node.region, leader);
            format!("{name} got no confirmation that {leader} is still the leader")
        }
    }
}
