//! The conditions that a command waits for between its requests.

use std::time::Duration;

use meridian_analysis::key::Level;
use meridian_client::key_set::{
    KeySet, PENDING_IMPORT_AND_ROTATION, TRANSIENT_STATES, is_imported,
};
use meridian_client::locate::{Located, regions_of};
use meridian_client::watch::{Watch, WatchUpdate};
use meridian_client::{CallFailed, Cluster, Region, key_state};
use meridian_proto::v1::KeySetState;

use super::spread::Spread;
use crate::console::Console;
use crate::{activity, report};

/// How often a wait for replication checks whether a fault blocks it.
const FAULT_CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub const WAITING_FOR_ACKNOWLEDGEMENTS: &str = "waiting for every region to acknowledge the import";

impl Spread<'_> {
    /// Waits for a condition. If that takes long, it prints `what` and the reason.
    pub async fn wait(
        &self,
        what: &str,
        is_done: impl Fn(&KeySet) -> bool,
        watch: &mut Watch,
    ) -> Result<(), CallFailed> {
        activity::set(what);
        let show = |update: WatchUpdate<'_>| match update {
            WatchUpdate::Change(_) => self.show(&update),
            WatchUpdate::Quiet(set) => self.tell_waiting(what, set),
        };
        watch.until(is_done, show).await
    }

    /// Waits until a condition, which `goal` describes, holds in all these regions at once.
    pub async fn wait_in(
        &self,
        regions: &[String],
        goal: &str,
        is_done: impl Fn(&KeySet, &str) -> bool,
        watch: &mut Watch,
    ) -> Result<(), CallFailed> {
        let late = |set: &KeySet| -> Vec<&str> {
            regions
                .iter()
                .map(String::as_str)
                .filter(|it| !is_done(set, it))
                .collect()
        };
        loop {
            let names = late(watch.set());
            if names.is_empty() {
                return Ok(());
            }
            let what = format!("waiting until {goal} in {}", names.join(", "));
            self.wait(&what, |set| late(set) != names, watch).await?;
        }
    }

    /// Waits out replication lag, but returns early if a fault or an outage blocks replication.
    pub async fn wait_unless_blocked(
        &self,
        what: &str,
        is_done: impl Fn(&KeySet) -> bool,
        watch: &mut Watch,
    ) -> Result<(), CallFailed> {
        activity::set(what);
        let clock = self.key.primary().clock();
        let started = clock.elapsed();
        // A real network partition is not in the list of faults.
        while clock.elapsed() - started < self.key.primary().retry_timeout() {
            let done = watch.until(&is_done, |update| self.show(&update));
            if let Ok(done) = tokio::time::timeout(FAULT_CHECK_INTERVAL, done).await {
                return done;
            }
            let set = watch.with_faults().await;
            if report::status(self.key, set).level == Level::Problem {
                break;
            }
        }
        Ok(())
    }

    /// Waits until the region has the key, in none of these key states, and returns its state.
    pub async fn wait_while(
        &self,
        cluster: &Cluster,
        region: &Region,
        key_states: &[&str],
    ) -> Result<KeySetState, CallFailed> {
        let is_ready = |it: &KeySetState| !key_states.contains(&it.key_state.as_str());
        self.wait_until(cluster, region, &is_ready).await
    }

    /// Waits until the region has the key in a state that `is_ready` accepts, and returns that.
    pub async fn wait_until(
        &self,
        cluster: &Cluster,
        region: &Region,
        is_ready: &impl Fn(&KeySetState) -> bool,
    ) -> Result<KeySetState, CallFailed> {
        loop {
            if let Some(state) = key_state::find(region, &self.key.key_id)
                .await?
                .filter(is_ready)
            {
                return Ok(state);
            }
            let mut watch = Watch::open(cluster, &self.key.key_id, &self.key.regions);
            let what = format!("waiting until the key is ready in {}", region.name());
            self.wait(
                &what,
                |set| set.at(region.name()).is_some_and(is_ready),
                &mut watch,
            )
            .await?;
        }
    }

    /// Whether the primary has every acknowledgement of the material, or cannot get them because a
    /// region has not imported it.
    pub fn no_acknowledgement_is_due(&self, set: &KeySet, id: &str) -> bool {
        let at_primary = set.material(self.key.primary().name(), id);
        let mut states = self.key.regions.iter().filter_map(|it| set.at(it.name()));
        at_primary.is_some_and(|it| {
            it.key_material_state != PENDING_IMPORT_AND_ROTATION
                || states.any(|it| !is_imported(it, id))
        })
    }
}

/// Waits until the primary accepts changes, updates the key's regions from it, and returns its state.
pub async fn ready_primary(
    cluster: &Cluster,
    console: Console,
    key: &mut Located,
) -> anyhow::Result<KeySetState> {
    let is_ready = |it: &KeySetState| !TRANSIENT_STATES.contains(&it.key_state.as_str());
    primary_when(cluster, console, key, is_ready).await
}

/// The same for another condition.
pub async fn primary_when(
    cluster: &Cluster,
    console: Console,
    key: &mut Located,
    is_ready: fn(&KeySetState) -> bool,
) -> anyhow::Result<KeySetState> {
    loop {
        let spread = Spread::steps(console, key);
        let state = spread.wait_until(cluster, key.primary(), &is_ready).await?;
        key.regions = regions_of(cluster, &state)?;
        if key.primary().name() == state.region {
            return Ok(state);
        }
    }
}
