//! The status of a key from what WatchKeySet sends in each of its regions.

use std::sync::Arc;

use meridian_chaos::Fault;
use meridian_crypto::KeySpec;
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_kms::{
    KeyState, KeyUsage, KmsArn, MaterialState, RegionName, RotationBlocker, Timestamp, VecMap,
    Version,
};
use meridian_proto::v1::{self, KeySetMaterial, KeySetState};

use super::status::status_and_blockers;
use super::{KeyByRegion, KeyStatus, primary};

/// What `meridian key show` says about a key.
pub struct WatchedStatus {
    /// What the console shows too.
    pub status: KeyStatus,
    /// In the order in which to resolve them. If it is empty, a rotation would complete.
    pub blockers: Vec<v1::RotationBlocker>,
    /// The sentences of both, each once.
    pub sentences: Vec<String>,
}

/// `regions` are those that were asked, and `states` the answers.
pub fn watched_status(
    states: &[&KeySetState],
    regions: &[String],
    is_external: bool,
    faults: &[Fault],
) -> WatchedStatus {
    let known = states.iter().filter_map(|state| {
        let mut snapshot = snapshot(state)?;
        snapshot.external = is_external;
        Some((state.region.parse().ok()?, Arc::new(snapshot)))
    });
    status_of_snapshots(&known.collect(), states, regions, faults)
}

/// The same with a snapshot for each of the states.
pub(super) fn status_of_snapshots(
    known: &KeyByRegion,
    states: &[&KeySetState],
    regions: &[String],
    faults: &[Fault],
) -> WatchedStatus {
    let asked = regions
        .iter()
        .filter_map(|it| it.parse::<RegionName>().ok());
    let silent = asked.filter(|it| !known.contains_key(it)).collect();
    let (status, mut observed) = status_and_blockers(known, &silent, faults);

    let home = primary(known).map(|(region, _)| region.as_str());
    let at_primary = states.iter().find(|it| Some(it.region.as_str()) == home);
    if known.is_empty() {
        observed.extend(silent.into_iter().map(RotationBlocker::Unreachable));
    }
    // The replicas know better than the primary what they have imported.
    let (imports, own): (Vec<_>, Vec<_>) = at_primary
        .iter()
        .flat_map(|it| it.rotation_blockers.clone())
        .partition(|it| RotationBlocker::ABOUT_IMPORTS.contains(&it.reason.as_str()));
    if observed.is_empty() {
        let unconfirmed = imports.iter().flat_map(|it| &it.regions);
        observed.extend(
            unconfirmed
                .filter_map(|it| it.parse().ok())
                .map(RotationBlocker::Replication),
        );
    }
    let (transient, lasting): (Vec<_>, Vec<_>) = observed.iter().partition(|it| {
        matches!(
            it,
            RotationBlocker::Replication(_) | RotationBlocker::PrimaryMoved(_)
        )
    });
    let mut blockers: Vec<_> = transient.iter().map(|it| it.to_proto()).collect();
    blockers.extend(own);
    blockers.extend(lasting.iter().map(|it| it.to_proto()));

    let mut sentences = status.sentences.clone();
    // The status says which messages have not arrived, and why.
    let explained = match at_primary {
        None if !known.is_empty() => blockers.len(),
        _ if status.undelivered.is_empty() => 0,
        _ => transient.len(),
    };
    let policy_lost = states
        .iter()
        .filter(|it| it.policy_lost())
        .filter_map(|it| it.region.parse().ok());
    let policy_lost = policy_lost.map(|it| RotationBlocker::PolicyLost(it).to_string());
    for sentence in policy_lost.chain(blockers[explained..].iter().map(|it| it.sentence.clone())) {
        if !sentences.contains(&sentence) {
            sentences.push(sentence);
        }
    }
    WatchedStatus {
        status,
        blockers,
        sentences,
    }
}

/// Whether this is the primary key of a restored region that waits for the other regions.
pub fn is_restoring(state: &KeySetState) -> bool {
    state
        .rotation_blockers
        .iter()
        .any(|it| it.reason == RotationBlocker::RESTORING)
}

/// A state in the form that this module reads. What WatchKeySet does not send has a
/// default value, on which neither differences nor the status depend.
pub fn snapshot(state: &KeySetState) -> Option<KeySnapshot> {
    let material = |it: &KeySetMaterial| {
        let mut states = MaterialState::ALL.into_iter();
        Some(MaterialSnapshot {
            id: it.key_material_id.parse().ok()?,
            state: states.find(|state| state.name() == it.key_material_state)?,
            registered: Version::default(),
            held: it.import_state.as_deref().is_none_or(|it| it == "IMPORTED"),
            expires: it.valid_to.as_ref().map(Timestamp::from_proto),
            rotated: it.rotation_date.is_some(),
        })
    };
    let (mut replicas, mut reported) = (VecMap::new(), VecMap::new());
    for member in state.members.iter().filter(|it| !it.is_primary) {
        let held = member.held_key_material_ids.iter();
        let held = held.filter_map(|it| it.parse().ok()).collect();
        replicas.insert(member.region.parse().ok()?, Version::default());
        reported.insert(member.region.parse().ok()?, held);
    }
    let rotation = state.rotation.as_ref().map(|it| {
        let material = it.key_material_id.as_ref().and_then(|it| it.parse().ok());
        let mut members = replicas.clone();
        members.retain(|region: &RegionName, _| !it.added_regions.contains(&region.to_string()));
        (material, members)
    });
    Some(KeySnapshot {
        key: KmsArn::parse(&state.arn).ok()?.key()?,
        author: state.primary_region == state.region,
        state: KeyState::ALL
            .into_iter()
            .find(|it| it.name() == state.key_state)?,
        version: Version {
            epoch: state.epoch,
            number: state.version,
        },
        primary: state.primary_region.parse().ok()?,
        external: state.materials.iter().any(|it| it.import_state.is_some()),
        materials: state
            .materials
            .iter()
            .map(material)
            .collect::<Option<_>>()?,
        rotation_ends: None,
        creating_until: None,
        handing_over_to: state
            .handing_over_to
            .as_ref()
            .or(is_restoring(state).then_some(&state.region))
            .and_then(|it| it.parse().ok()),
        replicas,
        reported,
        rotation,
        description: String::new(),
        aliases: Vec::new(),
        enabled: true,
        spec: KeySpec::from_name(state.key_spec()).unwrap_or(KeySpec::SymmetricDefault),
        usage: KeyUsage::default(),
        days_until_deletion: None,
        on_demand_rotations: state.on_demand_rotations().try_into().ok()?,
    })
}
