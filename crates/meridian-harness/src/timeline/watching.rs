//! Follows the state of the keys that a scenario checks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use meridian_analysis::key::wait_cause;
use meridian_client::Region;
use meridian_kms::RegionName;
use meridian_scenario::key_name::KeyName;
use meridian_scenario::seed::{Seed, SeededKey};
use meridian_scenario::view_tracker::ViewTracker;
use meridian_scenario::{Call, Due, Performance, Scenario};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::state::RunState;
use super::tasks::TaskContext;

/// How often the regions are read while a step waits for a condition.
const WAITING_INTERVAL: Duration = Duration::from_millis(5);

/// How often they are read otherwise, for the last known state of a region that fails.
const IDLE_INTERVAL: Duration = Duration::from_millis(100);

/// Pause before a stream is opened again that ended, or that a region refuses
/// because it does not have the key yet.
const REOPEN_PAUSE: Duration = Duration::from_millis(100);

const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads a cluster in this process directly, so that a check sees every write that has returned,
/// whatever the key's policy allows. For a remote cluster it opens a stream for each named key.
pub(super) struct KeyWatcher {
    tracker: ViewTracker,
    regions: BTreeSet<RegionName>,
    streams: JoinSet<()>,
    streamed_keys: BTreeSet<String>,
    /// The names that no step defines, and that no stream has shown.
    unknown: BTreeSet<String>,
}

impl KeyWatcher {
    pub fn new(scenario: &Scenario) -> KeyWatcher {
        let regions = scenario.topology.regions.iter();
        KeyWatcher {
            tracker: ViewTracker::new(scenario),
            regions: regions.filter_map(|it| it.parse().ok()).collect(),
            streams: JoinSet::new(),
            streamed_keys: BTreeSet::new(),
            unknown: BTreeSet::new(),
        }
    }

    pub fn add_regions_of(&mut self, seed: &Seed) {
        self.regions
            .extend(seed.keys.iter().flat_map(SeededKey::regions).cloned());
    }

    /// For a remote cluster: waits until each region has shown the keys that exist already.
    pub async fn open_streams(&mut self, context: &TaskContext) {
        if context.shared.local.is_none() {
            self.unknown.clone_from(&self.tracker.view().unknown);
            let (opening, mut opened) = mpsc::channel(1);
            self.follow_new_keys(context, &opening);
            drop(opening);
            // A region that is silent shows its keys later.
            let _ = tokio::time::timeout(OPEN_TIMEOUT, opened.recv()).await;
        }
    }

    fn follow_new_keys(&mut self, context: &TaskContext, opening: &mpsc::Sender<()>) {
        let state = &context.state;
        for key in self.tracker.used_keys() {
            let parts = KeyName::of(key);
            let id = state
                .with_bindings(|it| it.key(key))
                .map(|it| it.id)
                .or(parts.id());
            let key_id = parts
                .is_alias()
                .then(|| parts.name.to_owned())
                .or(id.map(|it| it.to_string()));
            let Some(key_id) = key_id.filter(|_| self.streamed_keys.insert(key.clone())) else {
                continue;
            };
            let as_owner = |region: &Region| {
                let owner = state.caller(&Call::Describe { key: key.clone() }, region.name());
                owner
                    .and_then(|it| region.asked_by(&it.to_string()).ok())
                    .unwrap_or_else(|| region.clone())
            };
            let regions: Vec<_> = context.regions.iter().map(as_owner).collect();
            follow(state, key, &key_id, &regions, &mut self.streams, opening);
        }
    }

    /// What is due, given the current state of the keys.
    pub fn due(
        &mut self,
        context: &TaskContext,
        schedule: &mut Performance,
        now_ms: i64,
    ) -> Vec<Due> {
        let state = &context.state;
        let Some(cluster) = &context.shared.local else {
            self.follow_new_keys(context, &mpsc::channel(1).0);
            let mut view = state.view();
            self.unknown.retain(|it| !view.keys.contains_key(it));
            view.unknown.clone_from(&self.unknown);
            return schedule.due(now_ms, &view);
        };
        let states: Vec<_> = self
            .regions
            .iter()
            .filter_map(|it| cluster.leader_state_of(it))
            .collect();
        let states: Vec<_> = states.iter().map(Arc::as_ref).collect();
        let changed = state.with_bindings(|it| self.tracker.update(&states, it));
        let due = schedule.due_after_changes(now_ms, self.tracker.view(), &changed);
        schedule.explain_failures(self.tracker.view(), &|name, region| {
            let key = state.with_bindings(|it| self.tracker.key(name, it))?;
            Some(wait_cause(&cluster.facts(), &key, region))
        });
        due
    }

    /// The longest time until the next call of [`KeyWatcher::due`].
    pub fn interval(schedule: &Performance) -> Duration {
        match schedule.is_watching() {
            true => WAITING_INTERVAL,
            false => IDLE_INTERVAL,
        }
    }

    pub async fn stop(&mut self) {
        self.streams.shutdown().await;
    }
}

/// Follows a key in these regions until the set of tasks is dropped. Each holds `opening` until its
/// first response.
fn follow(
    run: &RunState,
    key: &str,
    key_id: &str,
    regions: &[Region],
    tasks: &mut JoinSet<()>,
    opening: &mpsc::Sender<()>,
) {
    for region in regions {
        let (run, region) = (run.clone(), region.clone());
        let (key, key_id) = (key.to_owned(), key_id.to_owned());
        let mut opening = Some(opening.clone());
        tasks.spawn(async move {
            loop {
                match region.watch_key_set(&key_id).await {
                    Ok(mut states) => {
                        while let Ok(Some(state)) = states.message().await {
                            run.seen(&key, region.name(), Some(state));
                            opening.take();
                        }
                    }
                    Err(error) if error.is("NotFoundException") => {
                        run.seen(&key, region.name(), None)
                    }
                    // While a region is down, its last known state stands.
                    Err(_) => {}
                }
                opening.take();
                tokio::time::sleep(REOPEN_PAUSE).await;
            }
        });
    }
}
