//! Faults whose scope is a test or a request. The harness hands them over with each call in scope.

use std::sync::Arc;

use meridian_chaos::Fault;
use meridian_kms::Region;

#[derive(Clone, Default)]
pub struct Injection {
    /// Faults on requests. If several refuse the call, the first one decides the error.
    pub faults: Vec<Arc<Fault>>,
    /// A `stale` fault, with the region's state when it began.
    pub stale: Option<(Arc<Fault>, Arc<Region>)>,
}

impl Injection {
    pub fn is_none(&self) -> bool {
        self.faults.is_empty() && self.stale.is_none()
    }
}
