//! The planted bugs that show in what becomes of an entry: facts are bent before they are
//! merged, and keys after they have changed.

use std::sync::Arc;

use crate::entry::{Change, CommitResult, Entry};
use crate::key::{Deletion, Key, Role};
use crate::key_set::{MaterialState, Version};
use crate::planted::{Bug, planted};
use crate::region::Region;
use crate::replication::fact::Fact;

/// Carries out an entry with the planted bug.
pub(super) fn apply(region: &mut Region, entry: &Entry) -> CommitResult {
    let Some(bug) = planted() else {
        return region.carry_out(entry);
    };
    let (before, mut entry) = (region.clone(), entry.clone());
    if let Change::Facts { facts, .. } = &mut entry.change {
        facts
            .iter_mut()
            .for_each(|fact| bend_fact(bug, region, fact));
    }
    let outcome = region.carry_out(&entry);
    let after = region.clone();
    for key in after.difference(&before).changed {
        if let Some(old) = before.key(&key.key) {
            let mut bent = Key::clone(key);
            bend_key(bug, &mut bent, old, region);
            if bent != **key {
                region.put(bent);
            }
        }
    }
    outcome
}

fn bend_fact(bug: Bug, region: &mut Region, fact: &mut Fact) {
    let Some(key) = region.key(&fact.key()) else {
        return;
    };
    match (bug, fact) {
        (Bug::OlderFactWins, Fact::Shared(fact)) if fact.shared.version <= key.shared.version => {
            let mut key = Key::clone(key);
            key.shared.version = Version::default();
            region.show(Arc::new(key));
        }
        (Bug::ReplicasNotAwaited, Fact::Report(report)) => {
            report.held.extend(key.shared.pending().map(|it| it.id));
        }
        (Bug::ReportForgotten, Fact::Report(report)) => {
            let known = key.reports().get(&report.region);
            if let Some(known) = known.filter(|known| known.applied == report.applied) {
                report.held = known.held.clone();
            }
        }
        _ => {}
    }
}

fn bend_key(bug: Bug, key: &mut Key, old: &Key, region: &Region) {
    let was_replica = matches!(old.role, Role::Replica { .. });
    match (bug, &key.role) {
        (Bug::CancelEnables, _) => key.enabled |= old.deletion.is_some() && key.deletion.is_none(),
        (Bug::LaterImportDeleted, _) => key.imports.clear(),
        (Bug::PrimaryGoesFirst, _) => {
            if let Some(Deletion::AfterReplicas { window_days }) = key.deletion {
                key.deletion = Some(Deletion::At(region.now().plus_days(window_days.into())));
            }
        }
        (Bug::RotationCountedTwice, Role::Primary { .. })
            if key.shared.rotation.is_some() && old.shared.rotation.is_some() =>
        {
            key.shared.on_demand_rotations += 1;
        }
        (Bug::SwitchUnprepared, Role::Primary { .. }) if key.shared.hand_over.is_none() => {
            key.shared.switch(region.now());
        }
        (Bug::EpochKept, Role::Primary { .. }) if was_replica => {
            let Version { epoch, number } = old.shared.version;
            let version = Version {
                epoch,
                number: number + 2,
            };
            key.shared.version = version;
            key.shared
                .replicas
                .insert(old.shared.primary.clone(), version);
        }
        (Bug::SwitchIgnored, Role::Replica { .. }) => {
            let Some(current) = old.shared.current().map(|it| it.id) else {
                return;
            };
            for material in &mut key.shared.materials {
                material.state = match material.state {
                    _ if material.id == current => MaterialState::Current,
                    MaterialState::Current => MaterialState::NonCurrent,
                    state => state,
                };
            }
        }
        _ => {}
    }
}
