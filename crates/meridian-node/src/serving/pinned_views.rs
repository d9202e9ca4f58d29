//! The states that one stale request can see. They do not change while it is planned and explained.

use std::ops::Range;
use std::sync::Arc;

use meridian_kms::Region;
use meridian_serving::{PastStates, Views};

use crate::state::state_history::{Snapshot, index_at};
use crate::state::view::View;

pub struct PinnedViews<'a> {
    view: &'a View,
    now_ms: i64,
    history: Snapshot,
    newest: Arc<Region>,
    /// Replaces the state of any age.
    given: Option<&'a Arc<Region>>,
}

impl<'a> PinnedViews<'a> {
    pub fn new(view: &'a View, given: Option<&'a Arc<Region>>) -> PinnedViews<'a> {
        PinnedViews {
            view,
            now_ms: view.clock().emulated().elapsed_ms(),
            newest: view.newest(),
            history: given.map_or_else(|| view.history().snapshot(), |_| Snapshot::new()),
            given,
        }
    }

    fn index_of_ms_ago(&self, lag_ms: u64) -> usize {
        index_at(&self.history, self.now_ms.saturating_sub_unsigned(lag_ms))
    }
}

impl Views for PinnedViews<'_> {
    fn newest(&self) -> Arc<Region> {
        self.newest.clone()
    }

    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region> {
        let by_age = || self.state(self.index_of_ms_ago(lag_ms));
        self.given.cloned().unwrap_or_else(by_age)
    }
}

impl PastStates for PinnedViews<'_> {
    fn indexes_since(&self, lag_ms: u64) -> Range<usize> {
        self.index_of_ms_ago(lag_ms) + 1..self.history.len()
    }

    fn state(&self, index: usize) -> Arc<Region> {
        match self.history.get(index) {
            Some(past) if past.region.position() < self.newest.position() => {
                self.view.at_this_time(past.region.clone())
            }
            _ => self.newest(),
        }
    }
}
