//! Why a key does not change while a client or a scenario waits for it.

use std::sync::Arc;

use meridian_chaos::explain::{ClusterFacts, fault_names};
use meridian_chaos::{At, Fault};
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_judge::wait::WaitCause;
use meridian_kms::{KeyRef, KeyState, Operation, Region, RotationBlocker};

use super::watched::{WatchedStatus, status_of_snapshots};
use super::{KeyByRegion, Level, pending_material, primary};

/// The longest time that an operation is reported to go on after its response. The sources are in
/// docs/concepts/staleness.md.
pub fn longest_delay_ms(operation: Operation) -> Option<i64> {
    let minutes = match operation {
        Operation::ReplicateKey => 10,
        Operation::RotateKeyOnDemand => 7,
        Operation::UpdatePrimaryRegion => 1,
        _ => return None,
    };
    Some(minutes * 60_000)
}

/// The key's state in a region, and what `meridian key show` says about it.
pub fn wait_cause(cluster: &ClusterFacts, key: &KeyRef, region: &str) -> WaitCause {
    let snapshots = snapshots(cluster.states.iter(), key);
    let (here, primary) = (snapshots.get(region).map(Arc::as_ref), primary(&snapshots));
    let is_expected =
        primary.is_some_and(|(_, it)| it.replicas.keys().any(|it| it.as_str() == region));
    if here.is_none() && !is_expected {
        return WaitCause {
            state: "the key did not exist there".to_owned(),
            ..WaitCause::default()
        };
    }
    let (state, in_progress) = describe_state(here, primary.map(|it| it.1));
    let WatchedStatus {
        status,
        mut blockers,
        sentences,
    } = status(cluster, key);
    let is_pending = status.level > Level::Ok || in_progress.is_some();
    // A client that waits for a replica need not hear about the next rotation.
    let mut reasons = match in_progress {
        Some(Operation::ReplicateKey) => status.sentences,
        _ => sentences,
    };
    if let Some((home, _)) = primary.filter(|it| !is_pending && it.0.as_str() != region) {
        let blocker = RotationBlocker::NotPrimary(home.clone()).to_proto();
        reasons.push(blocker.sentence.clone());
        blockers.push(blocker);
    }
    // At the level Problem, a sentence names the fault already.
    let faults = cluster.prolonging_wait(key, region);
    if is_pending && status.level < Level::Problem && !faults.is_empty() {
        reasons.push(format!("Delayed by {}.", fault_names(&faults)));
    }
    let needs_import = blockers
        .iter()
        .any(|it| RotationBlocker::ABOUT_IMPORTS.contains(&it.reason.as_str()));
    let ends_by_itself = match in_progress {
        Some(Operation::RotateKeyOnDemand) => !needs_import,
        Some(_) => true,
        None => status
            .undelivered
            .iter()
            .any(|[_, to]| to.as_str() == region),
    };
    WaitCause {
        state,
        reasons,
        blockers: blockers.into_iter().map(|it| it.reason).collect(),
        is_pending,
        ends_by_itself,
        longest_on_aws_ms: in_progress.and_then(longest_delay_ms),
    }
}

fn snapshots<'a>(states: impl Iterator<Item = &'a Arc<Region>>, key: &KeyRef) -> KeyByRegion {
    let snapshot = |it: &Arc<Region>| {
        Some((
            it.name().clone(),
            Arc::new(KeySnapshot::of(it.key(key)?, it)),
        ))
    };
    states.filter_map(snapshot).collect()
}

/// A region that has crashed counts as unreachable, although its last state is known.
fn status(cluster: &ClusterFacts, key: &KeyRef) -> WatchedStatus {
    let (active, now_ms) = &cluster.faults[1];
    let faults: Vec<Fault> = active.iter(*now_ms).cloned().collect();
    let members = cluster.states.iter().filter(|it| it.key(key).is_some());
    let names: Vec<String> = members.clone().map(|it| it.name().to_string()).collect();
    let reachable = members.filter(|state| {
        let whole_region = At::Region(state.name().to_string());
        !faults
            .iter()
            .any(|it| it.is_crash() && it.at == whole_region)
    });
    let states: Vec<_> = reachable.clone().map(|it| it.key_set_state(key)).collect();
    status_of_snapshots(
        &snapshots(reachable, key),
        &Vec::from_iter(&states),
        &names,
        &faults,
    )
}

/// Also returns the operation that is in progress.
fn describe_state(
    here: Option<&KeySnapshot>,
    primary: Option<&KeySnapshot>,
) -> (String, Option<Operation>) {
    let Some(here) = here else {
        return (
            "the replica key did not appear".to_owned(),
            Some(Operation::ReplicateKey),
        );
    };
    let stayed = format!("the key stayed in {}", here.state.name());
    let copies = [here, primary.unwrap_or(here)];
    match (here.state, pending_material(here)) {
        (KeyState::Creating, _) => (stayed, Some(Operation::ReplicateKey)),
        _ if copies.iter().any(|it| it.state == KeyState::Updating) => {
            (stayed, Some(Operation::UpdatePrimaryRegion))
        }
        _ if copies.iter().any(|it| it.rotation.is_some()) => (
            "the rotation did not finish".to_owned(),
            Some(Operation::RotateKeyOnDemand),
        ),
        (KeyState::Enabled, Some(material)) => (
            format!("the key material stayed in {}", material.state.name()),
            None,
        ),
        _ => (stayed, None),
    }
}
