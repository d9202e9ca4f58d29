//! R7: after the last fault has ended, all regions agree, and nothing is left to send or to finish.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::MaterialState;
use meridian_kms::{KeyRef, KeyState, RegionName};

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

/// Looks once, at the end.
#[derive(Clone)]
pub struct Convergence;

impl Promise for Convergence {
    fn name(&self) -> &'static str {
        "R7 convergence"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let HistoryEvent::Healed { due, .. } = seen else {
            return Ok(());
        };
        if let Some(region) = due.iter().position(|due| *due > 0) {
            let name = context.name(region);
            return Err(format!("{name} still has changes to replicate").into());
        }
        let mut sets: BTreeMap<KeyRef, BTreeMap<usize, &KeySnapshot>> = BTreeMap::new();
        for ((key, region), sighting) in context.keys {
            sets.entry(*key).or_default().insert(*region, sighting);
        }
        sets.iter().try_for_each(|(key, regions)| {
            context.checked("R7 convergence");
            agreed(key, regions, context)
                .map_err(|objection| objection.about(*key, regions.keys().copied()))
        })
    }

    fn outlives_put_back(&mut self, _: usize) -> bool {
        true
    }
}

fn agreed(
    key: &KeyRef,
    regions: &BTreeMap<usize, &KeySnapshot>,
    context: &mut PromiseContext<'_>,
) -> CheckResult {
    let primaries: Vec<_> = regions.iter().filter(|(_, it)| it.is_primary()).collect();
    let [(home, primary)] = primaries.as_slice() else {
        return Err(format!("key {key} has {} primary regions", primaries.len()).into());
    };
    let mut members: BTreeSet<&RegionName> = primary.replicas.keys().collect();
    members.insert(context.name(**home));
    let there: BTreeSet<&RegionName> = regions.keys().map(|it| context.name(*it)).collect();
    if members != there {
        return Err(format!(
            "the primary of key {key} lists the regions {members:?}, but the key exists in \
             {there:?}"
        )
        .into());
    }
    for (region, it) in regions {
        let name = context.name(*region);
        let shared = |it: &KeySnapshot| {
            let states = it.materials.iter().map(|it| (it.id, it.state));
            let states: Vec<_> = states.collect();
            (it.version, states, it.replicas.clone(), it.primary.clone())
        };
        if shared(it) != shared(primary) {
            return Err(format!(
                "the shared properties of key {key} in {name} differ from those of the primary key"
            )
            .into());
        }
        let is_unfinished = it.state == KeyState::Creating || it.rotation.is_some();
        let is_moving = it.state == KeyState::Updating || it.handing_over_to.is_some();
        if is_moving || is_unfinished && !it.rotation_needs_import() {
            let state = it.state;
            return Err(format!(
                "key {key} in {name} has an unfinished operation (key state {state:?})"
            )
            .into());
        }
        if !it.author {
            let held: Vec<_> = it.materials.iter().filter(|it| it.held).collect();
            let mut held: Vec<_> = held.into_iter().map(|it| it.id).collect();
            held.sort_unstable();
            if primary.reported.get(name) != Some(&held) {
                return Err(format!(
                    "the primary of key {key} has an outdated list of the key material in {name}"
                )
                .into());
            }
        }
    }
    waiting_material(primary, regions, context)
}

/// The state of pending material has to match the regions that hold it.
fn waiting_material(
    primary: &KeySnapshot,
    regions: &BTreeMap<usize, &KeySnapshot>,
    context: &mut PromiseContext<'_>,
) -> CheckResult {
    let pending = primary.materials.iter().find(|it| !it.state.is_permanent());
    let Some(waiting) = pending else {
        return Ok(());
    };
    context.checked("R7, waiting material");
    let holds = |it: &KeySnapshot| it.material(&waiting.id).is_some_and(|it| it.held);
    let is_expired_alone = regions.len() == 1 && waiting.expires.is_some();
    let complete = is_expired_alone || regions.values().all(|it| holds(it));
    if complete == (waiting.state == MaterialState::PendingRotation) {
        return Ok(());
    }
    Err(format!(
        "key material {} is {:?}, which contradicts the regions (imported in all of them: \
         {complete})",
        waiting.id, waiting.state
    )
    .into())
}
