//! Faults that the harness injects into one single call.

use std::sync::Arc;

use meridian_chaos::{CallEffects, Part};
use meridian_kms::Region;
use meridian_proto::v1::Refuse;

/// What happens to one call, in addition to the active faults of the cluster.
#[derive(Clone, Default)]
pub struct Injection {
    /// Refuses the call with this error code.
    pub refuse: Option<String>,
    /// Carries the call out, and loses its response.
    pub lose_response: bool,
    /// Answers a read with this part of an earlier state of the region.
    pub stale: Option<(Part, Arc<Region>)>,
}

impl Injection {
    pub fn is_none(&self) -> bool {
        self.refuse.is_none() && !self.lose_response && self.stale.is_none()
    }

    /// Adds this to the effects of the active faults.
    pub(crate) fn add_to(&self, effects: Option<CallEffects>) -> Option<CallEffects> {
        if self.is_none() {
            return effects;
        }
        let mut effects = effects.unwrap_or_default();
        if let Some(code) = self.refuse.clone() {
            let status_code = None;
            effects.refuse = Some(Refuse { code, status_code });
        }
        effects.lose_answer |= self.lose_response;
        Some(effects)
    }
}
