//! The tasks that take snapshots and shorten the log.

use std::sync::Arc;
use std::time::Duration;

use crate::Compaction;
use crate::engine::Change;
use crate::log_store::Log;
use crate::node::Raft;
use crate::runtime::{blocking, watch};
use crate::snapshots::Snapshots;
use crate::state_store::LowPriorityThread;
use crate::types::LogId;
use crate::writer::{Waiter, Writer};

/// How long a request for a snapshot may go unheeded before it is repeated.
const SNAPSHOT_RETRY: Duration = Duration::from_millis(200);

/// Has openraft take a snapshot whenever one is due.
pub(crate) async fn take_snapshots(raft: Raft, mut due: watch::Receiver<bool>) {
    while due.wait_for(|due| *due).await.is_ok() {
        if raft.trigger().snapshot().await.is_err() {
            return;
        }
        // Dropped if another is being built: asked again until this one is begun.
        let begun = due.wait_for(|due| !*due);
        let _ = tokio::time::timeout(SNAPSHOT_RETRY, begun).await;
    }
}

/// Writes the newest snapshot to the disk once the log since the last one there has become twice as
/// long as it, and lets the log forget what is covered.
pub(crate) async fn shorten_log(
    snapshots: Arc<Snapshots>,
    log: Log,
    writer: Writer,
    compaction: Compaction,
) {
    let mut newest = snapshots.newest();
    let mut appended_before = 0;
    while newest.changed().await.is_ok() {
        let Some(snapshot) = newest.borrow_and_update().clone() else {
            continue;
        };
        let appended = log.appended_bytes();
        let bytes = appended - appended_before;
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index);
        let covers = snapshot.meta.last_log_id;
        let entries = index(covers) - index(snapshots.covered()).min(index(covers));
        if bytes < 2 * snapshots.bytes_on_disk() || !compaction.is_due(bytes, entries) {
            continue;
        }
        let store = Arc::clone(&snapshots);
        let write = move || store.encode_and_write(&snapshot);
        let written = blocking(|| LowPriorityThread::default().run(write)).await;
        if let Err(error) = written {
            tracing::warn!(%error, "cannot write a snapshot: the log will not be compacted until the next one");
            continue;
        }
        appended_before = appended;
        if let Some(upto) = log.release(snapshots.covered()) {
            // It fails with the disk, and that ends the node.
            drop(writer.write(Change::Purge(upto), Waiter::Nobody).await);
        }
    }
}
