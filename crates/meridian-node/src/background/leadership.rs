//! Lets background tasks wait until this node leads, and notice when it no longer does.

use meridian_raft::Status;
use tokio::sync::watch;

/// Waits until this node leads. False when the node has stopped.
pub async fn until_leading(status: &mut watch::Receiver<Status>) -> bool {
    status.wait_for(Status::is_leader).await.is_ok()
}

/// Starts `task` whenever this node becomes the leader, and drops it when it no longer is. Returns
/// when the task does, or the node has stopped.
pub async fn while_leading<F: Future<Output = ()>>(
    mut status: watch::Receiver<Status>,
    task: impl Fn() -> F,
) {
    while until_leading(&mut status).await {
        let deposed = async {
            // A closed channel means that the node has stopped: not leading either.
            let _ = status.wait_for(|status| !status.is_leader()).await;
        };
        tokio::select! {
            biased;
            () = deposed => {}
            () = task() => return,
        }
        if status.has_changed().is_err() {
            return;
        }
    }
}
