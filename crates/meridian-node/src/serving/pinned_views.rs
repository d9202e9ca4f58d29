//! The states that one stale read can see. They do not change while it is planned and explained.

use std::sync::Arc;

use meridian_chaos::{Effect, Staleness};
use meridian_kms::Region;
use meridian_serving::Views;

pub struct PinnedViews {
    newest: Arc<Region>,
    /// Each with its lag in milliseconds.
    older: Vec<(u64, Arc<Region>)>,
}

impl PinnedViews {
    /// `given` replaces the state of any age.
    pub fn new(
        views: &impl Views,
        staleness: &Staleness,
        given: Option<&Arc<Region>>,
    ) -> PinnedViews {
        let lags = staleness.faults.iter().filter_map(|it| match &it.effect {
            Effect::Stale(stale) => Some(stale.by_ms),
            _ => None,
        });
        let state = |ms| (ms, given.cloned().unwrap_or_else(|| views.of_ms_ago(ms)));
        PinnedViews {
            older: lags.map(state).collect(),
            newest: views.newest(),
        }
    }
}

impl Views for PinnedViews {
    fn newest(&self) -> Arc<Region> {
        self.newest.clone()
    }

    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region> {
        let found = self.older.iter().find(|(ms, _)| *ms == lag_ms);
        found.map_or(&self.newest, |(_, state)| state).clone()
    }
}
