//! A region of AWS that starts when a client first calls it.

use std::sync::{Arc, OnceLock, Weak};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_iam::is_aws_region;
use meridian_kms::{Caller, RegionName, Request, Response};
use meridian_proto::v1::WatchKeySetRequest;

/// Starts regions in this process while others run.
pub trait StartRegion: Send + Sync {
    fn has_region(&self, name: &RegionName) -> bool;

    fn nodes_per_region(&self) -> u64;

    /// Starts a region unless it exists, and waits until it has a leader.
    fn start<'a>(&'a self, name: &'a RegionName) -> BoxFuture<'a, anyhow::Result<Arc<dyn Kms>>>;
}

/// Empty if the process starts no regions, or has stopped.
pub type RegionStarterSlot = Arc<OnceLock<Weak<dyn StartRegion>>>;

/// A region that is not there yet.
#[derive(Clone)]
pub struct NewRegion {
    name: RegionName,
    starter: Arc<dyn StartRegion>,
}

impl NewRegion {
    /// A region of AWS that is not there and could be started.
    pub fn of(name: &str, starter: &RegionStarterSlot) -> Option<NewRegion> {
        let starter = starter.get()?.upgrade()?;
        let name: RegionName = is_aws_region(name).then(|| name.parse().ok())??;
        let is_new = !starter.has_region(&name);
        is_new.then_some(NewRegion { name, starter })
    }

    /// The IDs that its nodes will have.
    pub fn node_ids(&self) -> impl Iterator<Item = u64> {
        1..=self.starter.nodes_per_region()
    }

    /// Starts it.
    ///
    /// # Errors
    /// It does not start, or has no leader.
    pub async fn start(&self) -> Result<Arc<dyn Kms>, CallError> {
        let new = self.clone();
        // It goes on if the client does not wait.
        let started = tokio::spawn(async move { new.starter.start(&new.name).await }).await;
        let started = started.unwrap_or_else(|error| Err(error.into()));
        started.map_err(|error| {
            let region = &self.name;
            tracing::error!(%region, error = format!("{error:#}"), "cannot start the new region");
            CallError::NoLeader
        })
    }
}

impl Kms for NewRegion {
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        async move { self.start().await?.call(caller, request, outcome).await }.boxed()
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        async move {
            self.start()
                .await?
                .watch_key_set(caller, request, outcome)
                .await
        }
        .boxed()
    }
}
