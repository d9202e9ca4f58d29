//! Operations on a whole cluster that runs in one process. `up/lifecycle.rs` implements them.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use meridian_kms::RegionName;

use crate::snapshot::Snapshot;

pub trait ClusterControl: Send + Sync {
    /// Resets the cluster, and returns its regions. The reset goes on if the future is dropped.
    ///
    /// # Errors
    /// [`ResetNotAllowed`]; or the data directory cannot be written, or a node does not start.
    fn reset(self: Arc<Self>) -> BoxFuture<'static, anyhow::Result<Vec<RegionName>>>;

    /// Saves all regions as they are at one instant, crashed ones included.
    ///
    /// # Errors
    /// A region has not read its data directory yet.
    fn snapshot(&self) -> BoxFuture<'_, anyhow::Result<Snapshot>>;

    /// Waits until no region has anything left to send.
    ///
    /// # Errors
    /// Says what is left after the timeout.
    fn converged(&self, timeout: Duration) -> BoxFuture<'_, Result<(), String>>;
}

/// Empty in a `meridian node` process, and after the cluster has stopped.
pub type LifecycleSlot = Arc<OnceLock<Weak<dyn ClusterControl>>>;

/// The cluster was not started for a reset.
#[derive(Debug, thiserror::Error)]
#[error(
    "this cluster stores its data in {0}, which a reset would delete: start it with `meridian up \
     --allow-reset`, or with --ephemeral"
)]
pub struct ResetNotAllowed(pub String);
