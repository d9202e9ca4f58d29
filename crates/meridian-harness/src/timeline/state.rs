//! What a scenario calls inner, and what its regions show of them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use meridian_kms::{AccountId, Response};
use meridian_proto::v1::KeySetState;
use meridian_scenario::seed::{Authorization, Seed};
use meridian_scenario::view::KeyView;
use meridian_scenario::{Answer, Bindings, Call, Progress, View};
use tokio::sync::watch;

use crate::app::env_var;

/// Shared by all tasks of a run.
#[derive(Clone, Default)]
pub struct RunState {
    inner: Arc<Mutex<Inner>>,
    changes: watch::Sender<u64>,
}

#[derive(Default)]
struct Inner {
    bindings: Bindings,
    /// Whether steps call as the principal of their credentials, whoever owns the key.
    keeps_caller: bool,
    /// What a region said last of a key.
    states: BTreeMap<(String, String), KeySetState>,
    progress: Progress,
    next_step: Option<Instant>,
}

impl RunState {
    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Told whenever the view may have changed.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// How far the run has got, and what it is doing.
    pub fn progress(&self) -> Progress {
        self.inner().progress.clone()
    }

    /// The time until the next step, if the run only waits for that.
    pub fn time_to_next_step(&self) -> Option<Duration> {
        let next = self.inner().next_step?;
        Some(next.saturating_duration_since(Instant::now()))
    }

    pub(crate) fn set_progress(&self, progress: Progress, next_step: Option<Instant>) {
        let mut inner = self.inner();
        (inner.progress, inner.next_step) = (progress, next_step);
    }

    /// For the phases before and after the timeline.
    pub(crate) fn set_activity(&self, activity: &str, steps: usize) {
        let progress = Progress {
            steps_done: self.progress().steps_done,
            steps,
            activity: activity.to_owned(),
            until_ms: None,
        };
        self.set_progress(progress, None);
    }

    /// What the names of the scenario stand for at this moment.
    pub fn bindings(&self) -> Bindings {
        self.inner().bindings.clone()
    }

    /// The same without a copy.
    pub(crate) fn with_bindings<T>(&self, work: impl FnOnce(&mut Bindings) -> T) -> T {
        work(&mut self.inner().bindings)
    }

    /// Lets steps name the keys of a seed file.
    pub(crate) fn add_seed(&self, seed: Arc<Seed>, scenario_version: u32) -> anyhow::Result<()> {
        let directory = seed.directory()?;
        let is_principal =
            env_var(&["AWS_ACCESS_KEY_ID"]).is_some_and(|id| directory.access_key(&id).is_some());
        let mut inner = self.inner();
        inner.keeps_caller = is_principal || seed.authorization == Authorization::Enforced;
        inner.bindings.add_seed(seed, scenario_version);
        Ok(())
    }

    /// The account that makes a call, if it is not that of the run's credentials.
    pub(crate) fn caller(&self, call: &Call, region: &str) -> Option<AccountId> {
        if let Call::Encrypt { by: Some(by), .. } = call {
            return by.parse().ok();
        }
        let inner = self.inner();
        inner
            .bindings
            .owner(call, region)
            .filter(|_| !inner.keeps_caller)
    }

    /// Keeps what an answer defines, and gives what it says.
    pub fn answered(&self, call: &Call, response: &Response) -> Answer {
        let answer = self.inner().bindings.answered(call, response);
        self.changes.send_modify(|count| *count += 1);
        answer
    }

    /// A region tells of a key; nothing if it does not have it.
    pub fn seen(&self, key: &str, region: &str, state: Option<KeySetState>) {
        let place = (key.to_owned(), region.to_owned());
        let mut inner = self.inner();
        let changed = match state {
            Some(state) => inner.states.insert(place, state.clone()) != Some(state),
            None => inner.states.remove(&place).is_some(),
        };
        drop(inner);
        if changed {
            self.changes.send_modify(|count| *count += 1);
        }
    }

    /// What the streams of a remote cluster have shown.
    pub fn view(&self) -> View {
        let inner = self.inner();
        let mut view = View::default();
        for ((key, region), state) in &inner.states {
            if let Some(seen) = KeyView::of(state, |id| inner.bindings.number_of(id)) {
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
        let run = RunState::default();
        let mut changes = run.changes();
        let state = KeySetState {
            key_state: "Enabled".into(),
            ..KeySetState::default()
        };
        run.seen("orders", "us-east-1", Some(state.clone()));
        assert!(changes.has_changed().unwrap());
        changes.mark_unchanged();
        run.seen("orders", "us-east-1", Some(state));
        assert!(!changes.has_changed().unwrap());
        assert_eq!(run.view().keys["orders"]["us-east-1"].key_state, "Enabled");
        run.seen("orders", "us-east-1", None);
        assert!(run.view().keys.is_empty());
    }
}
