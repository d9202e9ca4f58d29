//! The earlier states of a node. They are kept only while a `stale` fault lets requests see them.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use meridian_kms::Region;

#[derive(Clone)]
pub struct PastState {
    /// When the node applied it, by the emulated clock, in milliseconds.
    pub at_ms: i64,
    /// All log entries up to this index are in it.
    pub log_index: u64,
    pub region: Arc<Region>,
}

/// Oldest first. A clone is cheap.
pub type Snapshot = imbl::Vector<PastState>;

#[derive(Clone, Default)]
pub struct StateHistory(Arc<Mutex<Snapshot>>);

impl StateHistory {
    pub fn snapshot(&self) -> Snapshot {
        self.lock().clone()
    }

    /// Adds the state after one log entry, if states are being kept.
    pub fn record(&self, state: impl FnOnce() -> PastState) {
        let mut states = self.lock();
        if !states.is_empty() {
            states.push_back(state());
        }
    }

    /// Starts or goes on keeping states, and drops those that were replaced before `oldest_ms`.
    pub fn keep(&self, current: PastState, oldest_ms: i64) {
        let mut states = self.lock();
        // A state from a Raft snapshot has had no log entry.
        let is_older = |it: &PastState| it.region.position() < current.region.position();
        if states.back().is_none_or(is_older) {
            states.push_back(current);
        }
        while states.get(1).is_some_and(|it| it.at_ms <= oldest_ms) {
            states.pop_front();
        }
    }

    pub fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, Snapshot> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The index of the state that was the newest at a time, or else of the oldest.
pub fn index_at(states: &Snapshot, at_ms: i64) -> usize {
    let search = states.binary_search_by(|it| it.at_ms.cmp(&at_ms).then(std::cmp::Ordering::Less));
    let (Ok(first_later) | Err(first_later)) = search;
    first_later.saturating_sub(1)
}
