//! Keeps older states of the region while a fault lets reads see them.

use std::sync::Arc;

use meridian_serving::time_limits;
use tokio::time::Instant;

use crate::state::raft_node::RaftNode;

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>) {
    let mut views = node.view.follow();
    let mut faults = node.faults.follow();
    // After a start, the node first applies its old log, which may be older than the fault allows.
    let work = node.begin_work();
    while !node.barrier().await {
        // real time: waits for an election.
        node.pause(Instant::now() + time_limits::LEADER).await;
    }
    drop(work);
    loop {
        faults.mark_unchanged();
        views.mark_unchanged();
        let is_kept = keep_current(&node);
        tokio::select! {
            changed = views.changed(), if is_kept => if changed.is_err() { return },
            changed = faults.changed() => if changed.is_err() { return },
        }
    }
}

/// Keeps the current state if a fault needs it, and returns whether one does.
pub fn keep_current(node: &RaftNode) -> bool {
    let (faults, now) = (node.faults.current(), node.faults.clock.now_ms());
    let lag_ms = faults.longest_lag_ms(node.region.as_str(), node.id, now);
    // Read before the state, which can then only be newer.
    let index = *node.group.applied().borrow();
    node.view.keep(lag_ms, index);
    lag_ms.is_some()
}
