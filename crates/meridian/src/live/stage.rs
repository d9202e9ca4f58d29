//! Stage: what a scenario calls things, and what its regions show of them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use meridian_kms::Response;
use meridian_proto::v1::KeySetState;
use meridian_scenario::view::KeyView;
use meridian_scenario::{Answer, Bindings, Call, View};
use tokio::sync::{Notify, watch};

use crate::commands::test::command::Ended;

/// Shared by everything that a performance has begun.
#[derive(Clone, Default)]
pub struct Stage {
    things: Arc<Mutex<Things>>,
    changes: watch::Sender<u64>,
    stop: Arc<Notify>,
}

/// What there is by now.
#[derive(Default)]
struct Things {
    bindings: Bindings,
    /// What a region said last of a key.
    states: BTreeMap<(String, String), KeySetState>,
    /// How the application has ended.
    ended: Option<Ended>,
}

impl Stage {
    /// Interrupts the performance.
    pub fn stop(&self) {
        self.stop.notify_one();
    }

    pub async fn stopped(&self) {
        self.stop.notified().await;
    }

    fn things(&self) -> MutexGuard<'_, Things> {
        self.things.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Told whenever the view may have changed.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// What the names of the scenario stand for at this moment.
    pub fn bindings(&self) -> Bindings {
        self.things().bindings.clone()
    }

    /// Keeps what an answer defines, and gives what it says.
    pub fn answered(&self, call: &Call, response: &Response) -> Answer {
        let answer = self.things().bindings.answered(call, response);
        self.changes.send_modify(|count| *count += 1);
        answer
    }

    /// The application has ended.
    pub fn application_ended(&self, ended: Ended) {
        self.things().ended = Some(ended);
    }

    /// How the application has ended, if it has.
    pub fn ended(&self) -> Option<Ended> {
        self.things().ended
    }

    /// A region tells of a key; nothing if it does not have it.
    pub fn seen(&self, key: &str, region: &str, state: Option<KeySetState>) {
        let place = (key.to_owned(), region.to_owned());
        let mut things = self.things();
        let changed = match state {
            Some(state) => things.states.insert(place, state.clone()) != Some(state),
            None => things.states.remove(&place).is_some(),
        };
        drop(things);
        if changed {
            self.changes.send_modify(|count| *count += 1);
        }
    }

    /// What predicates look at.
    pub fn view(&self) -> View {
        let things = self.things();
        let mut view = View::default();
        for ((key, region), state) in &things.states {
            if let Some(seen) = KeyView::of(state, |id| things.bindings.number_of(id)) {
                let regions = view.keys.entry(key.clone()).or_default();
                regions.insert(region.clone(), seen);
            }
        }
        view
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_new_is_told() {
        let stage = Stage::default();
        let mut changes = stage.changes();
        let state = KeySetState {
            key_state: "Enabled".into(),
            ..KeySetState::default()
        };
        stage.seen("orders", "us-east-1", Some(state.clone()));
        assert!(changes.has_changed().unwrap());
        changes.mark_unchanged();
        stage.seen("orders", "us-east-1", Some(state));
        assert!(!changes.has_changed().unwrap());
        assert_eq!(
            stage.view().keys["orders"]["us-east-1"].key_state,
            "Enabled"
        );
        stage.seen("orders", "us-east-1", None);
        assert!(stage.view().keys.is_empty());
    }
}
