//! Decides how far time passes for a repeated read: until its result can differ.

use std::sync::Arc;

use meridian_chaos::Profile;
use meridian_kms::{Key, KeyRef, Region, RegionName};
use meridian_node::{ArrivingCall, CallInterceptor};

/// One read skips at most this much. A later event, such as a deletion, is not what it waits for.
const HORIZON_MS: u64 = 30 * 60_000;

/// The same for the retries of replication, which never end over a cut link.
const RETRY_HORIZON_MS: u64 = 6_000;

/// A stale view has no timer, so time passes in such steps until it is current.
const STALE_STEP_MS: u64 = 250;

pub(super) struct AwaitedChange {
    cluster: CallInterceptor,
    region: RegionName,
    key: Option<KeyRef>,
    awaits_end_of_fault: bool,
    began_ms: i64,
    states: Vec<Arc<Region>>,
    faults: Vec<&'static str>,
}

impl AwaitedChange {
    pub fn new(cluster: CallInterceptor, call: &ArrivingCall, has_failed: bool) -> AwaitedChange {
        cluster.clock().make_retries_exact();
        let injected = cluster.active_fault_kinds(&|id| Profile::of_fault(id).is_none());
        AwaitedChange {
            region: call.region.clone(),
            key: call.key,
            awaits_end_of_fault: has_failed && !injected.is_empty(),
            began_ms: cluster.clock().elapsed_ms(),
            states: cluster.visible_states(&call.region),
            faults: cluster.active_fault_kinds(&|_| true),
            cluster,
        }
    }

    /// `None` once something has changed, or if nothing is going to.
    pub fn step_ms(&self) -> Option<u64> {
        let (states, clock) = (
            self.cluster.visible_states(&self.region),
            self.cluster.clock(),
        );
        let has_changed = states.len() != self.states.len()
            || states
                .iter()
                .zip(&self.states)
                .any(|(now, before)| !self.look_alike(now, before))
            || self.cluster.active_fault_kinds(&|_| true) != self.faults;
        let passed_ms = clock.elapsed_ms().abs_diff(self.began_ms);
        let left_ms = HORIZON_MS.checked_sub(passed_ms)?;
        if has_changed {
            None
        } else if states.iter().any(|it| !self.look_alike(it, &states[0])) {
            Some(STALE_STEP_MS)
        } else {
            let is_in_progress = self
                .cluster
                .all_states()
                .iter()
                .any(|it| is_in_progress(it, self.key.as_ref()));
            let retry = clock
                .max_step_ms()
                .filter(|ms| is_in_progress && passed_ms + ms <= RETRY_HORIZON_MS);
            let event = clock.next_event_ms().filter(|ms| *ms <= left_ms);
            event
                .filter(|_| is_in_progress || self.awaits_end_of_fault)
                .or(retry)
        }
    }

    fn look_alike(&self, one: &Region, other: &Region) -> bool {
        let Some(key) = &self.key else {
            return one.keys() == other.keys();
        };
        let (Some(one), Some(other)) = (one.key(key), other.key(key)) else {
            return one.key(key).is_some() == other.key(key).is_some();
        };
        // What the regions tell each other is in no response.
        let mut without_reports = Key::clone(one);
        (without_reports.role, without_reports.report) = (other.role.clone(), other.report.clone());
        one.state(&self.region) == other.state(&self.region) && Key::eq(&without_reports, other)
    }
}

/// Whether a region has a change under way: to this key, or else to any.
pub(super) fn is_in_progress(region: &Region, key: Option<&KeyRef>) -> bool {
    let Some(key) = key else {
        return !region.is_at_rest();
    };
    region.behind_with(key).next().is_some()
        || region
            .key(key)
            .is_some_and(|it| it.creating_until.is_some() || it.shared.rotation.is_some())
}
