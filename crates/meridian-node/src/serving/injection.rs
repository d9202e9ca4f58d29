//! Faults that the harness injects into one single call.

use std::sync::Arc;

use meridian_chaos::{CallEffects, Part, Staleness};
use meridian_kms::Region;
use meridian_proto::v1::Refuse;
use meridian_serving::Views;

use crate::serving::view::View;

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

/// A staleness that selects this part. Its age is arbitrary, since [`PinnedViews`] ignores it.
pub fn staleness_of(part: Part) -> Staleness {
    let mut staleness = Staleness::default();
    match part {
        Part::Whole => staleness.whole_ms = Some(1),
        _ => staleness.of_ms = [(part, 1)].into(),
    }
    staleness
}

/// Views in which every older state is one given state.
pub struct PinnedViews<'a> {
    pub current: &'a View,
    pub older: &'a Arc<Region>,
}

impl Views for PinnedViews<'_> {
    fn newest(&self) -> Arc<Region> {
        self.current.newest()
    }

    fn of_ms_ago(&self, _: u64) -> Arc<Region> {
        self.older.clone()
    }
}
