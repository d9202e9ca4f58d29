//! The state that a read sees: the newest one, moved to this node's clock if something fell due
//! since, so that expiry is exact. With a fault, an older one.

use std::sync::Arc;

use meridian_kms::Region;
use meridian_serving::Views;
use tokio::sync::watch;

use crate::state::clock::Clock;
use crate::state::state_history::{PastState, StateHistory, index_at};

/// Reads of one node.
#[derive(Clone)]
pub struct View {
    published: watch::Receiver<Arc<Region>>,
    clock: Clock,
    history: StateHistory,
}

impl View {
    /// Reads what a machine publishes.
    pub fn new(
        published: watch::Receiver<Arc<Region>>,
        history: StateHistory,
        clock: Clock,
    ) -> View {
        View {
            published,
            clock,
            history,
        }
    }

    /// This node's clock.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// How far the log goes in the value of so many milliseconds ago, at least;
    /// nothing if that is the newest.
    pub fn index_of_ms_ago(&self, lag_ms: u64) -> Option<u64> {
        self.past(lag_ms).map(|it| it.log_index)
    }

    /// Keeps the newest value, and older ones as long as reads may ask for
    /// them; none at all without a lag. `index` is how far the log was applied
    /// before.
    pub fn keep(&self, lag_ms: Option<u64>, index: u64) {
        let Some(lag_ms) = lag_ms else {
            return self.history.clear();
        };
        let current = PastState {
            at_ms: self.before(0),
            log_index: index,
            region: self.applied(),
        };
        self.history.keep(current, self.before(lag_ms));
    }

    pub fn history(&self) -> &StateHistory {
        &self.history
    }

    /// The value as applied, without the node's clock.
    pub fn applied(&self) -> Arc<Region> {
        self.published.borrow().clone()
    }

    /// Follows every applied value.
    pub fn follow(&self) -> watch::Receiver<Arc<Region>> {
        self.published.clone()
    }

    /// A state with everything done that is due by this node's clock.
    pub fn at_this_time(&self, region: Arc<Region>) -> Arc<Region> {
        let now = self.clock.now(&region);
        if !region.is_due(now) {
            return region;
        }
        let mut advanced = Region::clone(&region);
        advanced.advance_to(now);
        Arc::new(advanced)
    }

    fn before(&self, lag_ms: u64) -> i64 {
        self.clock
            .emulated()
            .elapsed_ms()
            .saturating_sub_unsigned(lag_ms)
    }

    fn past(&self, lag_ms: u64) -> Option<PastState> {
        let states = self.history.snapshot();
        states.get(index_at(&states, self.before(lag_ms))).cloned()
    }
}

impl Views for View {
    fn newest(&self) -> Arc<Region> {
        self.at_this_time(self.applied())
    }

    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region> {
        let older = self.past(lag_ms).map(|it| it.region);
        self.at_this_time(older.unwrap_or_else(|| self.applied()))
    }
}
