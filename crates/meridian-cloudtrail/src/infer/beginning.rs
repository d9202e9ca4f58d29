//! The state before the first record.
//!
//! A record shows that something was so from the start unless a record of the same or an earlier
//! second can have caused it. The order within a second therefore does not matter here.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{ErrorCode, KeyState, Operation, RegionName};

use crate::call::{Action, Call, Entry};
use crate::keys::Key;
use crate::model::{KeySet, Member, State};

pub(crate) struct Beginning {
    /// The keys as the `keys` of a scenario make them.
    pub(crate) created: State,
    /// The calls that give them their aliases and states.
    pub(crate) calls: Vec<Call>,
    /// The calls that schedule deletions, each with the time at which the trail shows it happen.
    pub(crate) deletions: Vec<(Call, Option<i64>)>,
    /// The state after all of them.
    pub(crate) state: State,
}

pub(crate) fn beginning(keys: &[Key], entries: &[Entry]) -> Beginning {
    let mut by_key: Vec<Vec<&Entry>> = vec![Vec::new(); keys.len()];
    for entry in entries {
        if let Some(key) = entry.call.key {
            by_key[key].push(entry);
        }
    }
    let mut created = State::default();
    let sets = keys.iter().zip(&by_key).map(|(key, it)| key_set(key, it));
    created.keys.extend(sets.enumerate());
    let mut calls = aliases(entries, &created);
    let mut deletions = Vec::new();
    for (key, set) in &created.keys {
        for region in set.members.keys() {
            let here = by_key[*key].iter().filter(|it| it.call.region == *region);
            let here: Vec<&Entry> = here.copied().collect();
            let call = |operation| Call::new(operation, region, *key);
            if began_in(KeyState::Disabled, &here, set) && !lacks_material(set) {
                calls.push(call(Operation::DisableKey));
            }
            let lacked = began_in(KeyState::PendingImport, &here, set);
            if lacked && !lacks_material(set) {
                let material = here.iter().find_map(|it| reimported(it, set)).flatten();
                calls.push(call(Operation::DeleteImportedKeyMaterial).with_material(material));
            }
            if began_in(KeyState::PendingDeletion, &here, set) {
                let end = here.iter().find(|it| {
                    it.call.action == Action::DeleteKey || did(it, Operation::CancelKeyDeletion)
                });
                let end = end.filter(|it| it.call.action == Action::DeleteKey);
                let end_ms = end.map(|it| it.at_ms - entries[0].at_ms);
                deletions.push((call(Operation::ScheduleKeyDeletion), end_ms));
            }
        }
    }
    let mut state = created.clone();
    let all = calls.iter().chain(deletions.iter().map(|(call, _)| call));
    all.for_each(|call| state.apply(call));
    Beginning {
        created,
        calls,
        deletions,
        state,
    }
}

fn did(entry: &Entry, operation: Operation) -> bool {
    entry.succeeded() && entry.call.action.is(operation)
}

/// The time of the first entry that matches; later than all if none does.
fn first_ms(entries: &[&Entry], matches: impl Fn(&Entry) -> bool) -> i64 {
    let first = entries.iter().find(|it| matches(it));
    first.map_or(i64::MAX, |it| it.at_ms)
}

fn lacks_material(set: &KeySet) -> bool {
    set.is_external && set.materials.is_empty()
}

fn key_set(key: &Key, entries: &[&Entry]) -> KeySet {
    let mut set = KeySet {
        is_external: key.is_external,
        is_multi_region: key.is_multi_region,
        last_material: key.materials.len() as u64,
        ..KeySet::default()
    };
    let mut regions = regions(entries);
    if regions.is_empty() || entries.iter().any(|it| did(it, Operation::CreateKey)) {
        return set;
    }
    // A single-Region key is where a call has succeeded, whatever was denied elsewhere.
    let used = entries.iter().find(|it| it.succeeded());
    let primary = match used.filter(|_| !key.is_multi_region) {
        Some(entry) => &entry.call.region,
        None => primary(entries, &regions),
    };
    if !key.is_multi_region {
        regions = vec![primary];
    }
    set.primary = Some(primary.clone());
    if key.is_external {
        set.materials = materials(entries);
        if set.materials.is_empty() && (regions.len() > 1 || had_material(entries)) {
            set.last_material += 1;
            set.materials.push(set.last_material);
        }
    }
    let member = Member {
        imported: set.materials.iter().copied().collect(),
        ..Member::default()
    };
    let members = regions.into_iter().map(|it| (it.clone(), member.clone()));
    set.members.extend(members);
    set
}

/// The regions that had the key from the start.
fn regions<'a>(entries: &[&'a Entry]) -> Vec<&'a RegionName> {
    let mut added_ms: BTreeMap<&RegionName, i64> = BTreeMap::new();
    let mut missing = BTreeSet::new();
    for entry in entries {
        let call = &entry.call;
        if let Some(to) = call
            .to
            .as_ref()
            .filter(|_| did(entry, Operation::ReplicateKey))
        {
            added_ms.entry(to).or_insert(entry.at_ms);
        }
        if entry.failed_with(ErrorCode::NotFoundException) {
            missing.insert(&call.region);
        }
    }
    let mut regions = Vec::new();
    for entry in entries {
        let call = &entry.call;
        let was_found = entry.shows_state() && !entry.failed_with(ErrorCode::NotFoundException);
        // A call that was throttled or denied was most likely for a key that exists.
        let is_likely = !missing.contains(&call.region) && !added_ms.contains_key(&call.region);
        let shows_target = did(entry, Operation::UpdatePrimaryRegion)
            || entry.failed_with(ErrorCode::AlreadyExistsException);
        let here = (was_found || is_likely).then_some(&call.region);
        for region in here
            .into_iter()
            .chain(call.to.as_ref().filter(|_| shows_target))
        {
            let is_early = added_ms.get(region).is_none_or(|it| entry.at_ms < *it);
            if is_early && !regions.contains(&region) {
                regions.push(region);
            }
        }
    }
    regions
}

fn primary<'a>(entries: &[&Entry], regions: &[&'a RegionName]) -> &'a RegionName {
    let acted_ms = |region: &RegionName| {
        first_ms(entries, |it| {
            let needs_primary = it.call.action.needs_primary() || it.call.is_new == Some(true);
            it.succeeded() && needs_primary && it.call.region == *region
        })
    };
    let became_ms = |region: &RegionName| {
        first_ms(entries, |it| {
            did(it, Operation::UpdatePrimaryRegion) && it.call.to.as_ref() == Some(region)
        })
    };
    let best = regions.iter().min_by_key(|region| {
        let acted_ms = acted_ms(region);
        let was_replica = entries.iter().any(|it| {
            it.call.region == ***region
                && it.call.action.needs_primary()
                && it.failed_with(ErrorCode::UnsupportedOperationException)
        });
        (acted_ms, became_ms(region) <= acted_ms, was_replica)
    });
    best.unwrap_or(&regions[0])
}

/// The materials that the records name but neither import as new nor rotate to.
fn materials(entries: &[&Entry]) -> Vec<u64> {
    let succeeded = || {
        entries
            .iter()
            .filter(|it| it.succeeded())
            .map(|it| &it.call)
    };
    let new = succeeded().filter(|it| it.is_new == Some(true) || it.action.rotates());
    let mut seen: BTreeSet<u64> = new.filter_map(|it| it.material).collect();
    let named = succeeded().filter_map(|it| it.material);
    named.filter(|it| seen.insert(*it)).collect()
}

/// Whether the key had material, although no record names it.
fn had_material(entries: &[&Entry]) -> bool {
    let imported_ms = first_ms(entries, |it| did(it, Operation::ImportKeyMaterial));
    let used_ms = first_ms(entries, |it| {
        it.succeeded() && it.call.action.is_refused_in(KeyState::PendingImport)
            || it.state == Some(KeyState::Disabled)
    });
    let count = |matches: fn(&Entry) -> bool| entries.iter().filter(|it| matches(it)).count();
    let new = count(|it| it.succeeded() && it.call.is_new == Some(true));
    // The first material needs no rotation.
    let rotations = count(|it| it.succeeded() && it.call.action.rotates());
    used_ms < imported_ms || new <= rotations
}

/// The material, as far as it is known, if the entry imports one that the key had from the start.
fn reimported(entry: &Entry, set: &KeySet) -> Option<Option<u64>> {
    let call = &entry.call;
    let is_old =
        call.is_new != Some(true) && call.material.is_none_or(|it| set.materials.contains(&it));
    (did(entry, Operation::ImportKeyMaterial) && is_old).then_some(call.material)
}

/// Whether the entries of one region show that the key was in this state from the start.
fn began_in(state: KeyState, entries: &[&Entry], set: &KeySet) -> bool {
    use Operation::*;
    let (causes, remedy): (&[Operation], _) = match state {
        KeyState::Disabled => (&[DisableKey, CancelKeyDeletion], EnableKey),
        KeyState::PendingImport if set.is_external => {
            (&[DeleteImportedKeyMaterial], ImportKeyMaterial)
        }
        KeyState::PendingDeletion => (&[ScheduleKeyDeletion], CancelKeyDeletion),
        _ => return false,
    };
    let caused_ms = first_ms(entries, |it| {
        it.succeeded() && it.call.action.is_any(causes)
    });
    let disproved_ms = first_ms(entries, |it| {
        it.succeeded() && it.call.action.is_refused_in(state)
    });
    // An error without its message can be about several states. It counts as a pending deletion
    // if nothing else explains it, and if that key was never usable again.
    let may_guess =
        state == KeyState::PendingDeletion && !set.is_external && disproved_ms == i64::MAX;
    let shown_ms = first_ms(entries, |it| {
        let action = it.call.action;
        let is_vague = it.state.is_none() && it.failed_with(ErrorCode::KMSInvalidStateException);
        it.state == Some(state) && !action.has_target()
            || may_guess && is_vague && action.is_refused_in(state) && !action.needs_primary()
            || state == KeyState::PendingDeletion && action == Action::DeleteKey
            || did(it, remedy) && (remedy != ImportKeyMaterial || reimported(it, set).is_some())
    });
    shown_ms < caused_ms && shown_ms <= disproved_ms
}

/// The calls that make the aliases that were there from the start.
fn aliases(entries: &[Entry], state: &State) -> Vec<Call> {
    let mut by_alias: BTreeMap<(&RegionName, &str), Vec<&Entry>> = BTreeMap::new();
    for entry in entries {
        if let Some(alias) = &entry.call.alias {
            by_alias
                .entry((&entry.call.region, alias))
                .or_default()
                .push(entry);
        }
    }
    let mut calls = Vec::new();
    for ((region, alias), entries) in by_alias {
        let absent_ms = first_ms(&entries, |it| {
            did(it, Operation::CreateAlias) || it.failed_with(ErrorCode::NotFoundException)
        });
        let early = entries.iter().take_while(|it| it.at_ms < absent_ms);
        let shown = early.filter(|it| {
            let is_creation = it.call.action.is(Operation::CreateAlias);
            !is_creation || it.failed_with(ErrorCode::AlreadyExistsException)
        });
        // UpdateAlias names the new target, so a use in the same second says more.
        let first = shown.min_by_key(|it| (it.at_ms, it.call.action.is_about_alias()));
        let key = first.and_then(|it| it.call.key);
        if let Some(key) = key.filter(|it| state.member(*it, region).is_some()) {
            calls.push(Call::new(Operation::CreateAlias, region, key).with_alias(alias));
        }
    }
    calls
}
