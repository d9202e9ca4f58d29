//! Keeps older states of the region while a fault lets reads see them.

use std::sync::Arc;

use meridian_api::machine_now_ms;
use meridian_serving::time_limits;
use tokio::time::Instant;

use crate::state::raft_node::RaftNode;

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>) {
    let mut views = node.view.follow();
    let mut faults = node.faults.follow();
    // After a start, the node first applies its old log, which may be older than the fault allows.
    while !node.barrier().await {
        node.pause(Instant::now() + time_limits::LEADER).await;
    }
    loop {
        let now = machine_now_ms();
        let region = node.region.as_str();
        let lag_ms = faults
            .borrow_and_update()
            .longest_lag_ms(region, node.id, now);
        views.mark_unchanged();
        // Read before the state, which can then only be newer.
        let index = *node.group.applied().borrow();
        node.view.keep(lag_ms, index);
        tokio::select! {
            changed = views.changed(), if lag_ms.is_some() => if changed.is_err() { return },
            changed = faults.changed() => if changed.is_err() { return },
        }
    }
}
