//! Compares the machine's clock with those of the region's other nodes. A node with which most of
//! them disagree does not lead: what it proposed would fall due too early everywhere, or too late.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use meridian_api::machine_now_ms;
use meridian_proto::node::v1::StatusRequest;

use crate::state::clock::{APART_MAX_MS, Reading};
use crate::state::raft_node::RaftNode;
use crate::topology::addresses::NodeAddress;

/// How often clocks are compared, and how long a node may take to answer.
const EVERY: Duration = Duration::from_secs(1);

/// How long to wait before asking again while too few have answered.
const RETRY: Duration = Duration::from_millis(100);

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>) {
    let clock = node.view.clock();
    let mut was_wrong = false;
    loop {
        let nodes = node.directory.nodes(&node.region);
        let majority = nodes.len() / 2 + 1;
        let reading = Reading::take();
        let others = nodes.iter().filter(|peer| peer.id != node.id);
        let asked = join_all(others.map(|peer| behind_ms(&node, peer))).await;
        let behind: Vec<i64> = asked.into_iter().flatten().collect();
        let agree = behind.iter().filter(|ms| ms.abs() <= APART_MAX_MS).count();
        let is_right = agree + 1 >= majority;
        if !is_right && behind.len() + 1 < majority {
            // Nobody can say who is right, and without a majority nobody leads.
            tokio::time::sleep(RETRY).await;
            continue;
        }
        clock.note_agreement(is_right.then_some(reading));
        node.group.stand_for_election(is_right);
        if !is_right && !was_wrong {
            tracing::error!(
                region = %node.region,
                node = node.id,
                others_are_behind_ms = ?behind,
                "this machine's clock differs from that of most nodes in the region: the node \
                 cannot be the leader until the clock is corrected",
            );
        }
        if !is_right && node.is_leader() {
            node.hand_over().await;
        }
        was_wrong = !is_right;
        tokio::time::sleep(EVERY).await;
    }
}

/// How far the clock of another node is behind this one's, if it answers.
async fn behind_ms(node: &RaftNode, peer: &NodeAddress) -> Option<i64> {
    let mut client = node.directory.client(&peer.peer_address).ok()?;
    let before = machine_now_ms();
    let asked = tokio::time::timeout(EVERY, client.status(StatusRequest {})).await;
    let its = asked.ok()?.ok()?.into_inner().clock_ms;
    Some(before.saturating_sub(its))
}
