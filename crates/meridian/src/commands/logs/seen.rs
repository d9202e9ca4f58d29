//! The requests that were already received. After a reconnect, the cluster sends them again.

use std::collections::{HashSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};

use meridian_proto::v1::LoggedRequest;

const REMEMBERED: usize = 100_000;

#[derive(Default)]
pub struct Seen {
    hasher: RandomState,
    ids: HashSet<u64>,
    /// Hashed IDs with their times, oldest first.
    order: VecDeque<(u64, i64)>,
    /// The latest time of a forgotten request. The cluster can retain a failure for much longer.
    forgotten_until_ms: i64,
}

impl Seen {
    /// Returns whether the request is new. `is_replay` marks the first batch of a connection.
    pub fn insert(&mut self, record: &LoggedRequest, is_replay: bool) -> bool {
        let time_ms = record.time_ms;
        let id = self.hasher.hash_one((&record.id, time_ms));
        if is_replay && time_ms <= self.forgotten_until_ms || !self.ids.insert(id) {
            return false;
        }
        self.order.push_back((id, time_ms));
        if self.order.len() > REMEMBERED
            && let Some((id, time_ms)) = self.order.pop_front()
        {
            self.ids.remove(&id);
            self.forgotten_until_ms = self.forgotten_until_ms.max(time_ms);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_bounded_and_a_replay_repeats_nothing() {
        let record = |number: usize| LoggedRequest {
            id: number.to_string(),
            time_ms: number as i64,
            ..LoggedRequest::default()
        };
        let mut seen = Seen::default();
        let last = REMEMBERED + 10;
        assert!((1..=last).all(|number| seen.insert(&record(number), false)));
        assert_eq!((seen.ids.len(), seen.order.len()), (REMEMBERED, REMEMBERED));
        assert!(!seen.insert(&record(1), true));
        assert!(!seen.insert(&record(last), true));
        assert!(seen.insert(&record(last + 1), true));
    }
}
