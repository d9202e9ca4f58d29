//! Follows the state of the keys that a scenario checks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use meridian_client::Region;
use meridian_kms::RegionName;
use meridian_scenario::seed::{Seed, SeededKey};
use meridian_scenario::view_tracker::ViewTracker;
use meridian_scenario::{Due, Performance, Scenario};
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

/// Reads a cluster in this process directly, so that a check sees every write that has returned,
/// whatever the key's policy allows. For a remote cluster it opens a stream for each named key.
pub(super) struct KeyWatcher {
    tracker: ViewTracker,
    regions: BTreeSet<RegionName>,
    streams: JoinSet<()>,
    streamed_keys: BTreeSet<String>,
}

impl KeyWatcher {
    pub fn new(scenario: &Scenario) -> KeyWatcher {
        let regions = scenario.topology.regions.iter();
        KeyWatcher {
            tracker: ViewTracker::new(scenario),
            regions: regions.filter_map(|it| it.parse().ok()).collect(),
            streams: JoinSet::new(),
            streamed_keys: BTreeSet::new(),
        }
    }

    pub fn add_regions_of(&mut self, seed: &Seed) {
        self.regions
            .extend(seed.keys.iter().flat_map(SeededKey::regions).cloned());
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
            for (name, id) in state.bindings().key_ids() {
                if self.streamed_keys.insert(name.to_owned()) {
                    follow(
                        state,
                        name,
                        &id.to_string(),
                        &context.regions,
                        &mut self.streams,
                    );
                }
            }
            return schedule.due(now_ms, &state.view());
        };
        let states: Vec<_> = self
            .regions
            .iter()
            .filter_map(|it| cluster.leader_state_of(it))
            .collect();
        let states: Vec<_> = states.iter().map(Arc::as_ref).collect();
        let changed = state.with_bindings(|it| self.tracker.update(&states, it));
        schedule.due_after_changes(now_ms, self.tracker.view(), &changed)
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

/// Follows a key in these regions until the set of tasks is dropped.
fn follow(run: &RunState, key: &str, key_id: &str, regions: &[Region], tasks: &mut JoinSet<()>) {
    for region in regions {
        let (run, region) = (run.clone(), region.clone());
        let (key, key_id) = (key.to_owned(), key_id.to_owned());
        tasks.spawn(async move {
            loop {
                match region.watch_key_set(&key_id).await {
                    Ok(mut states) => {
                        while let Ok(Some(state)) = states.message().await {
                            run.seen(&key, region.name(), Some(state));
                        }
                    }
                    Err(error) if error.is("NotFoundException") => {
                        run.seen(&key, region.name(), None)
                    }
                    // While a region is down, its last known state stands.
                    Err(_) => {}
                }
                tokio::time::sleep(REOPEN_PAUSE).await;
            }
        });
    }
}
