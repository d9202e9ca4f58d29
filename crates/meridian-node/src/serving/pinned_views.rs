//! Lets one read see a given earlier state of the region.

use std::sync::Arc;

use meridian_chaos::{Part, Staleness};
use meridian_kms::Region;
use meridian_serving::Views;

use crate::state::view::View;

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
