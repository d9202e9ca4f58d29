//! Which nodes answer, so that a call does not wait for one that hangs.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// How long a node that kept silent is asked last.
const SILENT_FOR: Duration = Duration::from_secs(10);

/// How long an answer shows that a node does not hang.
const FRESH_FOR: Duration = Duration::from_secs(1);

/// What was last heard of each node, by its address.
#[derive(Default)]
pub struct PeerHealth(Mutex<HashMap<String, Heard>>);

#[derive(Clone, Copy)]
enum Heard {
    Answer(Instant),
    Silence(Instant),
}

impl PeerHealth {
    /// A node has answered.
    pub fn answered(&self, address: &str) {
        self.note(address, Heard::Answer(Instant::now()));
    }

    /// A node has not answered in time, or cannot be reached.
    pub fn failed(&self, address: &str) {
        self.note(address, Heard::Silence(Instant::now()));
    }

    fn note(&self, address: &str, heard: Heard) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match all.get_mut(address) {
            Some(last) => *last = heard,
            None => drop(all.insert(address.to_owned(), heard)),
        }
    }

    /// Whether a node has answered a moment ago.
    pub fn is_fresh(&self, address: &str) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        matches!(all.get(address), Some(Heard::Answer(at)) if at.elapsed() < FRESH_FOR)
    }

    /// Puts the node first that answered last, and those last that keep silent.
    pub fn sort(&self, addresses: &mut [String]) {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        addresses.sort_by_key(|address| match all.get(address) {
            Some(Heard::Answer(at)) => (0, Some(Reverse(*at))),
            Some(Heard::Silence(at)) if at.elapsed() < SILENT_FOR => (2, None),
            _ => (1, None),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_one_that_answered_last_is_asked_first_and_a_silent_one_last_for_a_while() {
        let nodes = PeerHealth::default();
        let order = || {
            let mut all = ["a", "b", "c"].map(str::to_owned);
            nodes.sort(&mut all);
            all.concat()
        };
        nodes.answered("c");
        nodes.failed("a");
        assert_eq!(order(), "cba");
        assert!(nodes.is_fresh("c") && !nodes.is_fresh("b"));
        tokio::time::advance(SILENT_FOR).await;
        assert_eq!(order(), "cab");
        assert!(!nodes.is_fresh("c"));
    }
}
