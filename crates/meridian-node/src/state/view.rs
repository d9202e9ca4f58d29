//! The state that a read sees: the newest one, moved to this node's clock if something fell due
//! since, so that expiry is exact. With a fault, an older one.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use meridian_kms::Region;
use meridian_serving::Views;
use tokio::sync::watch;

use crate::state::clock::Clock;

/// Reads of one node.
#[derive(Clone)]
pub struct View {
    published: watch::Receiver<Arc<Region>>,
    clock: Clock,
    /// Oldest first; empty unless reads are to be answered from older views.
    older: Arc<Mutex<VecDeque<PastView>>>,
}

/// A value that is kept.
struct PastView {
    /// When it was seen, by the emulated clock, in milliseconds.
    at_ms: i64,
    /// All entries up to this place in the log are in it.
    index: u64,
    region: Arc<Region>,
}

impl View {
    /// Reads what a machine publishes.
    pub fn new(published: watch::Receiver<Arc<Region>>, clock: Clock) -> View {
        View {
            published,
            clock,
            older: Arc::default(),
        }
    }

    /// This node's clock.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// How far the log goes in the value of so many milliseconds ago, at least;
    /// nothing if that is the newest.
    pub fn index_of_ms_ago(&self, lag_ms: u64) -> Option<u64> {
        seen_at(&self.older(), self.before(lag_ms)).map(|seen| seen.index)
    }

    /// Keeps the newest value, and older ones as long as reads may ask for
    /// them; none at all without a lag. `index` is how far the log was applied
    /// before.
    pub fn keep(&self, lag_ms: Option<u64>, index: u64) {
        let mut older = self.older();
        let Some(lag_ms) = lag_ms else {
            older.clear();
            return;
        };
        older.push_back(PastView {
            at_ms: self.before(0),
            index,
            region: self.applied(),
        });
        let at = self.before(lag_ms);
        // The first one is the answer while the second is too young.
        while older.get(1).is_some_and(|seen| seen.at_ms <= at) {
            older.pop_front();
        }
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

    fn older(&self) -> MutexGuard<'_, VecDeque<PastView>> {
        self.older.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Views for View {
    fn newest(&self) -> Arc<Region> {
        self.at_this_time(self.applied())
    }

    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region> {
        let older = seen_at(&self.older(), self.before(lag_ms)).map(|seen| seen.region.clone());
        self.at_this_time(older.unwrap_or_else(|| self.applied()))
    }
}

/// The value at this time, or the oldest.
fn seen_at(older: &VecDeque<PastView>, at_ms: i64) -> Option<&PastView> {
    let seen = older.iter().rev().find(|seen| seen.at_ms <= at_ms);
    seen.or(older.front())
}
