//! `KeySetState`: what WatchKeySet shows of a key set in one region, with, in
//! plain words, what the next rotation waits for.

use meridian_crypto::MaterialId;
use meridian_proto::v1;

use crate::arn::{KeyRef, RegionName};
use crate::key::{Key, Role};
use crate::key_set::{Origin, RegisteredMaterial, ReplicaReport, ReportedState};
use crate::region::Region;
use crate::region::rotation_blockers::missing_imports;
use crate::time::Timestamp;
use crate::vec_map::VecSet;

/// The name of the gRPC stream in faults, metrics and the request log.
pub const WATCH_KEY_SET: &str = "WatchKeySet";

impl Region {
    /// The set's state as this region knows it; `deleted` once the key is gone.
    pub fn key_set_state(&self, reference: &KeyRef) -> v1::KeySetState {
        self.key_set_state_at(reference, self.now())
    }

    /// The same by a node's clock, which goes on while an idle region commits nothing.
    pub fn key_set_state_at(&self, reference: &KeyRef, now: Timestamp) -> v1::KeySetState {
        let mut state = v1::KeySetState {
            region: self.name().to_string(),
            key_id: reference.id.to_string(),
            arn: reference.arn(self.name()),
            ..Default::default()
        };
        let Some(key) = self.key(reference) else {
            state.deleted = true;
            return state;
        };
        state.role = role(key).into();
        state.key_state = key.state(self.name()).name().into();
        state.epoch = key.shared.version.epoch;
        state.version = key.shared.version.number;
        state.primary_region = key.shared.primary.to_string();
        state.current_key_material_id = key.shared.current().map(|current| current.id.to_string());
        state.materials = key
            .shared
            .materials
            .iter()
            .map(|it| material(key, it))
            .collect();
        state.members = members(self, key);
        state.rotation = key
            .shared
            .rotation
            .as_ref()
            .map(|rotation| v1::KeySetRotation {
                key_material_id: rotation.material.map(|material| material.to_string()),
                started: Some(rotation.started.to_proto()),
                ends: Some(rotation.ends.to_proto()),
                added_regions: (key.shared.replicas.iter())
                    .filter(|(region, joined)| rotation.members.get(*region) != Some(joined))
                    .map(|(region, _)| region.to_string())
                    .collect(),
                waiting_for_regions: match &key.role {
                    Role::Primary { .. } => self
                        .unconfirmed_members(key)
                        .map(ToString::to_string)
                        .collect(),
                    Role::Replica { .. } => Vec::new(),
                },
            });
        state.handing_over_to = key
            .shared
            .hand_over
            .as_ref()
            .filter(|over| over.to != key.shared.primary)
            .map(|over| over.to.to_string());
        state.rotation_waits_for_regions = awaited_regions(self, key);
        let blockers = self.rotation_blockers(key, now);
        state.next_rotation_waits_for = blockers.iter().flat_map(|it| it.phrases()).collect();
        state.rotation_blockers = blockers.iter().map(|it| it.to_proto()).collect();
        state.key_spec = Some(key.shared.spec.name().into());
        state.on_demand_rotations = key.shared.on_demand_rotations.try_into().ok();
        state.creating_until = key.creating_until.map(|it| it.to_proto());
        state.policy_lost = key.has_lost_policy.then_some(true);
        state
    }
}

fn role(key: &Key) -> &'static str {
    match (&key.role, key.shared.multi_region) {
        (Role::Primary { .. }, false) => "SINGLE",
        (Role::Primary { .. }, true) if key.is_primary() => "PRIMARY",
        _ => "REPLICA",
    }
}

fn material(key: &Key, material: &RegisteredMaterial) -> v1::KeySetMaterial {
    let imported = key.shared.origin == Origin::External;
    let held = key.held.get(&material.id);
    let import_state = match held {
        Some(held) if held.sealed.is_some() => "IMPORTED",
        Some(_) => "EXPIRED",
        None => "PENDING_IMPORT",
    };
    v1::KeySetMaterial {
        key_material_id: material.id.to_string(),
        description: material.description.clone(),
        key_material_state: material.state.name().into(),
        import_state: imported.then(|| import_state.into()),
        rotation_date: material.rotation.map(|rotation| rotation.date.to_proto()),
        rotation_type: material
            .rotation
            .map(|rotation| rotation.kind.name().into()),
        valid_to: held.and_then(|held| held.expires).map(|at| at.to_proto()),
    }
}

/// The members as this region knows them: itself exactly, and at the primary
/// the others by their last reports.
fn members(region: &Region, key: &Key) -> Vec<v1::KeySetMember> {
    let text = |ids: &VecSet<MaterialId>| ids.iter().map(MaterialId::to_string).collect();
    let mut regions: Vec<_> = key.shared.replicas.keys().collect();
    regions.push(&key.shared.primary);
    regions.sort();
    let member = |name: &RegionName| {
        let mut member = v1::KeySetMember {
            region: name.to_string(),
            is_primary: *name == key.shared.primary,
            ..Default::default()
        };
        if name == region.name() {
            member.key_state = key.state(name).name().into();
            member.applied_epoch = key.shared.version.epoch;
            member.applied_version = key.shared.version.number;
            member.held_key_material_ids = text(&key.held_ids());
        } else if let Some(report) = key.reports().get(name) {
            member.key_state = reported(report).into();
            member.applied_epoch = report.applied.epoch;
            member.applied_version = report.applied.number;
            member.held_key_material_ids = text(&report.held);
        }
        member
    };
    regions.into_iter().map(member).collect()
}

fn reported(report: &ReplicaReport) -> &'static str {
    match report.state {
        ReportedState::Here(state) => state.name(),
        ReportedState::Gone => "Deleted",
    }
}

/// The regions whose acknowledgement is missing, as far as this region knows.
fn awaited_regions(region: &Region, key: &Key) -> Vec<String> {
    let shared = &key.shared;
    let pending = shared
        .pending()
        .filter(|_| shared.origin == Origin::External);
    let mut awaited = match key.is_primary() {
        true => missing_imports(key),
        false => Vec::new(),
    };
    if key.is_primary() && shared.rotation.is_some() {
        awaited.extend(region.unconfirmed_members(key));
        awaited.sort();
    } else if pending.is_some_and(|it| key.sealed(&it.id).is_none()) {
        awaited.insert(0, region.name());
    }
    awaited.dedup();
    awaited.into_iter().map(ToString::to_string).collect()
}
