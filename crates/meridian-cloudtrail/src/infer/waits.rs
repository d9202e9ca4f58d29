//! Steps that wait until a change has reached the regions that a call depends on, and the faults
//! that keep a new replica in `Creating` for as long as it refused calls.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyState, MaterialState, Operation, RegionName};
use meridian_scenario::Span;
use meridian_scenario::writing::flow;
use serde_json::{Value, json};

use super::{Builder, CALL_MS};
use crate::call::{Action, Call};
use crate::write::Step;

/// The time that a wait may take. A rotation takes two seconds.
const WAIT_MS: i64 = 4_000;

/// The same for a wait until a new replica exists.
const ARRIVAL_MS: i64 = 500;

/// How long a wait goes on before it fails.
const PATIENCE_MS: i64 = 60_000;

/// How much longer than in the trail a replica may stay in `Creating`, for a timeline that is late.
const LATE_MS_MAX: i64 = 30_000;

#[derive(Default)]
pub(super) struct Waits {
    /// The keys with a change that may not have reached all their regions.
    changed: BTreeSet<usize>,
    /// The keys whose rotation may still run. That does not matter to calls that use them.
    rotating: BTreeSet<usize>,
    /// The replicas that no step has waited for to be ready, by key.
    joining: BTreeMap<usize, BTreeMap<RegionName, Joining>>,
}

struct Joining {
    /// The empty places for a fault before ReplicateKey, and for its end once the replica exists.
    places: [usize; 2],
    /// The time of ReplicateKey, and how long all steps before it may take.
    at_ms: i64,
    busy_ms: i64,
    /// How long a fault keeps it in `Creating`.
    creating_ms: i64,
}

impl Builder<'_> {
    pub(super) fn holds(&mut self, key: usize, condition: Value) {
        self.holds_after(key, condition, WAIT_MS);
    }

    fn holds_after(&mut self, key: usize, mut condition: Value, takes_ms: i64) {
        condition["key"] = self.keys[key].name.as_str().into();
        let within = Span::of_ms(PATIENCE_MS + (takes_ms - WAIT_MS).max(0));
        let fields = format!("holds: {}, within: {within}", flow(&condition));
        self.push(fields, takes_ms, None);
    }

    /// Waits until all regions of the key agree, if they may not.
    pub(super) fn settle(&mut self, key: usize) {
        self.release_rotation(key);
        let waits = &mut self.waits;
        let replicas = waits.joining.remove(&key).unwrap_or_default();
        let creating_ms = replicas.values().map(|it| it.creating_ms).max();
        let (is_changed, is_rotating) = (waits.changed.remove(&key), waits.rotating.remove(&key));
        let members = self.state.keys[&key].members.keys();
        let regions: Vec<&str> = members.map(RegionName::as_str).collect();
        if (creating_ms.is_some() || is_changed || is_rotating) && !regions.is_empty() {
            let condition = json!({"in": regions, "converged": true});
            self.holds_after(key, condition, WAIT_MS + creating_ms.unwrap_or(0));
        }
    }

    /// Waits for what the call needs to end as the model predicts.
    pub(super) fn wait_for(&mut self, call: &Call, stays_creating: bool) {
        let Some(key) = call.key else {
            return;
        };
        let (action, here) = (call.action, &call.region);
        let joins_rotation = action.has_target() && self.waits.rotating.contains(&key);
        // A request during a rotation does not count towards the quota, so it must not wait.
        let repeats = action.is(Operation::RotateKeyOnDemand)
            && !self.keys[key].is_external
            && !self.waits.joining.contains_key(&key);
        if action.is_shared() && !repeats || joins_rotation || self.waits.changed.contains(&key) {
            self.settle(key);
        }
        if action.is(Operation::RotateKeyOnDemand) {
            self.wait_for_imports(key, here);
        }
        let needs_ready = action.is_refused_in(KeyState::Creating) && !stays_creating;
        let replicas = self.waits.joining.get_mut(&key).filter(|_| needs_ready);
        if let Some(replica) = replicas.and_then(|it| it.remove(here)) {
            let condition = json!({"in": [here.as_str()], "converged": true});
            self.holds_after(key, condition, WAIT_MS + replica.creating_ms);
        }
    }

    /// Waits until the primary region knows which replicas have the pending material.
    fn wait_for_imports(&mut self, key: usize, here: &RegionName) {
        let set = &self.state.keys[&key];
        let is_shared = set.members.len() > 1 && set.primary.as_ref() == Some(here);
        let Some(pending) = set.pending.filter(|_| is_shared) else {
            return;
        };
        let state = match set
            .members
            .values()
            .all(|it| it.imported.contains(&pending))
        {
            true => MaterialState::PendingRotation,
            false => MaterialState::PendingMultiRegionImportAndRotation,
        };
        let (here, state) = (here.as_str(), state.name());
        self.holds(
            key,
            json!({"in": [here], "material": pending, "material_state": state}),
        );
    }

    /// Notes what later calls have to wait for after this one has succeeded.
    pub(super) fn note_change(&mut self, call: &Call, before: usize) {
        let Some(key) = call.key else {
            return;
        };
        let has_replicas = self.state.keys[&key].members.len() > 1;
        match (call.action, &call.to) {
            (Action::Call(Operation::ReplicateKey), Some(to)) => {
                let busy_ms = self.busy_ms;
                self.holds_after(key, json!({"in": [to.as_str()]}), ARRIVAL_MS);
                let replica = Joining {
                    places: [before, self.reserve()],
                    at_ms: self.now_ms,
                    busy_ms,
                    creating_ms: 0,
                };
                self.waits
                    .joining
                    .entry(key)
                    .or_default()
                    .insert(to.clone(), replica);
            }
            (Action::Call(Operation::RotateKeyOnDemand), _) => {
                self.waits.rotating.insert(key);
            }
            (action, _) if action.is_shared() && has_replicas => {
                self.waits.changed.insert(key);
            }
            _ => {}
        }
    }

    /// Keeps the call's replica in `Creating` until after the call, if that is still possible.
    pub(super) fn hold_creating(&mut self, call: &Call) -> bool {
        let replicas = call.key.and_then(|it| self.waits.joining.get_mut(&it));
        let Some(replica) = replicas.and_then(|it| it.get_mut(&call.region)) else {
            return false;
        };
        let late_ms = self.busy_ms - replica.busy_ms + ARRIVAL_MS;
        if late_ms > LATE_MS_MAX {
            return false;
        }
        replica.creating_ms = self.now_ms - replica.at_ms + late_ms;
        let ([start, end], at_ms) = (replica.places, replica.at_ms);
        let id = format!("creating-{start}");
        let slow = json!({"by_ms": replica.creating_ms});
        let fault = json!({"id": id, "region": call.region.as_str(), "slow_replicas": slow});
        let fault = format!("fault: {}", flow(&fault));
        for (place, fields) in [(start, fault), (end, format!("heal: {id}"))] {
            let step = self.step(fields, CALL_MS, None);
            self.steps[place] = Some(Step { at_ms, ..step });
        }
        true
    }
}
