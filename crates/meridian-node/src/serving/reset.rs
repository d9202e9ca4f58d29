//! Ends the requests that a reset interrupts, which would otherwise wait for nodes that have stopped.
//!
//! A read is served from the region's last state, which has every write that was acknowledged before
//! the read arrived. A write fails. Neither reaches the state after the reset.

use std::sync::Arc;

use meridian_api::CallError;
use meridian_kms::{Region, RegionName};
use tokio::sync::watch;

use crate::state::region_states::States;

pub const INTERRUPTED: &str = "The cluster was reset during the request.";

/// The error of an interrupted request. It may have changed the state that the reset discards.
pub fn interrupted() -> CallError {
    CallError::Unavailable {
        definite: false,
        message: INTERRUPTED.into(),
    }
}

/// Shared by the nodes that one reset replaces.
#[derive(Clone, Default)]
pub struct ResetSignal(watch::Sender<Option<States>>);

impl ResetSignal {
    /// Call this when new requests already wait, and before any node stops.
    pub fn send(&self, last_states: States) {
        self.0.send_replace(Some(last_states));
    }

    /// Waits for the reset.
    pub async fn received(&self) {
        // The sender lives as long as this value does.
        let _ = self.0.subscribe().wait_for(Option::is_some).await;
    }

    /// `None` if the reset comes first.
    pub async fn unless_reset<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.received() => None,
            // The reset may have stopped the node while `work` was being polled.
            result = work => self.0.borrow().is_none().then_some(result),
        }
    }

    pub(super) fn last_state(&self, region: &RegionName) -> Option<Arc<Region>> {
        self.0.borrow().as_ref()?.get(region).cloned()
    }
}
