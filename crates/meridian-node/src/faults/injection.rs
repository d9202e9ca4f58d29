//! Faults whose scope is a test or a request. The harness hands them over with each call in scope.

use std::sync::Arc;

use meridian_chaos::Fault;
use meridian_chaos::explain::{Certainty, StaleRead};
use meridian_kms::Region;

#[derive(Clone, Default)]
pub struct Injection {
    /// Faults on requests. If several refuse the call, the first one decides the error.
    pub faults: Vec<Arc<Fault>>,
    pub stale: Option<InjectedState>,
}

/// The older state that one request sees.
#[derive(Clone)]
pub struct InjectedState {
    /// A `stale` fault, which says what part of the state counts.
    pub fault: Arc<Fault>,
    pub state: Arc<Region>,
    /// The operation of the write that the state lacks.
    pub missed_write: String,
    /// An access key that the state lacks is rejected.
    pub authenticates: bool,
}

impl InjectedState {
    /// The explanation for a request whose answer the state has changed.
    pub(crate) fn cause(&self) -> StaleRead {
        StaleRead {
            faults: vec![self.fault.clone()],
            certainty: Certainty::Certain,
            missed_write: Some(self.missed_write.clone()),
        }
    }
}

impl Injection {
    pub fn is_none(&self) -> bool {
        self.faults.is_empty() && self.stale.is_none()
    }
}
