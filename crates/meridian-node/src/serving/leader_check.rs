//! Notices when a node's state may be stale. A node that is cut off gets no entries, which looks like
//! a region without writes, so it has to ask. All streams of a node share one check, and a node
//! without streams makes none.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared, WeakShared};
use tokio::time::{sleep, timeout};

use crate::state::raft_node::RaftNode;

const INTERVAL: Duration = Duration::from_millis(500);

/// About as long as the other nodes take to elect a leader and accept writes again.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Completes when the node has failed to confirm its state with the leader.
pub(super) type LeaderLost = Shared<BoxFuture<'static, ()>>;

#[derive(Default)]
pub struct LeaderCheck(Mutex<Option<WeakShared<BoxFuture<'static, ()>>>>);

impl LeaderCheck {
    pub(super) fn subscribe(&self, node: &Arc<RaftNode>) -> LeaderLost {
        let mut current = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let running = current.as_ref().and_then(WeakShared::upgrade);
        running.filter(|it| it.peek().is_none()).unwrap_or_else(|| {
            let check = until_lost(node.clone()).boxed().shared();
            *current = check.downgrade();
            check
        })
    }
}

async fn until_lost(node: Arc<RaftNode>) {
    loop {
        sleep(INTERVAL).await;
        let is_current = async {
            node.resumed().await;
            node.barrier().await
        };
        if timeout(TIMEOUT, is_current).await != Ok(true) {
            return;
        }
    }
}
