//! Explains the differences between two snapshots of a key by the calls and events behind them.

use meridian_crypto::{KeySpec, MaterialId};
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_kms::{KeyState, KeyUsage, MaterialState, RegionName, Timestamp};
use serde::Serialize;

use super::{Difference, differences, is_multi_region, is_pending_deletion};

/// What happened to a key in one region. A change that a call made is named after its operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "type")]
pub enum KeyChange {
    CreateKey {
        external: bool,
        multi_region: bool,
        /// Absent for a symmetric encryption key.
        #[serde(skip_serializing_if = "Option::is_none")]
        spec: Option<KeySpec>,
        #[serde(skip_serializing_if = "Option::is_none")]
        usage: Option<KeyUsage>,
    },
    CreateAlias {
        alias: String,
    },
    DeleteAlias {
        alias: String,
    },
    ImportKeyMaterial {
        material: MaterialId,
        /// The key did not have this material before.
        new: bool,
        #[serde(skip_serializing_if = "Option::is_none")]
        expires: Option<Timestamp>,
    },
    DeleteImportedKeyMaterial {
        material: MaterialId,
    },
    EnableKey,
    DisableKey,
    ScheduleKeyDeletion {
        days: Option<i64>,
    },
    CancelKeyDeletion,
    ReplicateKey {
        to: RegionName,
    },
    UpdatePrimaryRegion {
        to: RegionName,
    },
    RotateKeyOnDemand {
        #[serde(skip_serializing_if = "Option::is_none")]
        material: Option<MaterialId>,
    },
    AutomaticRotation,
    ReplicaCreated,
    /// The replica is no longer `Creating`.
    ReplicaReady {
        state: KeyState,
    },
    BecamePrimary,
    /// The primary has heard that every region has the material.
    MaterialReady {
        material: MaterialId,
    },
    MaterialCurrent {
        material: MaterialId,
    },
    MaterialExpired {
        material: MaterialId,
    },
    /// A replica dropped pending material that the primary had deleted.
    MaterialDiscarded {
        material: MaterialId,
    },
}

/// The changes that lead to `new`, in an order in which the calls can be repeated. `old` is absent
/// for a key that is new in the region.
pub fn changes(old: Option<&KeySnapshot>, new: &KeySnapshot) -> Vec<KeyChange> {
    let Some(old) = old else {
        let empty = KeySnapshot {
            aliases: Vec::new(),
            replicas: Default::default(),
            materials: Vec::new(),
            rotation: None,
            handing_over_to: None,
            on_demand_rotations: 0,
            ..new.clone()
        };
        return [vec![creation(new)], changes(Some(&empty), new)].concat();
    };
    let differences = differences(old, new);
    let added = new.aliases.iter().filter(|it| !old.aliases.contains(it));
    let removed = old.aliases.iter().filter(|it| !new.aliases.contains(it));
    let added = added.cloned().map(|alias| KeyChange::CreateAlias { alias });
    let removed = removed
        .cloned()
        .map(|alias| KeyChange::DeleteAlias { alias });
    let imports = differences.iter().filter_map(|it| import_change(it, new));
    let imports: Vec<KeyChange> = imports.filter(|_| new.external).collect();
    let state = state_change(old, new, !imports.is_empty());
    let mut found: Vec<KeyChange> = added.chain(removed).chain(imports).chain(state).collect();
    if old.author {
        found.extend(primary_changes(old, new, &differences));
    } else if new.author {
        found.push(KeyChange::BecamePrimary);
    }
    if let (Some(before), Some(after)) = (old.current(), new.current())
        && before.id != after.id
    {
        found.push(KeyChange::MaterialCurrent { material: after.id });
    }
    found
}

fn creation(key: &KeySnapshot) -> KeyChange {
    let spec = Some(key.spec).filter(|it| *it != KeySpec::SymmetricDefault);
    match key.author {
        true => KeyChange::CreateKey {
            external: key.external,
            multi_region: is_multi_region(key),
            spec,
            usage: spec.and(Some(key.usage)),
        },
        false => KeyChange::ReplicaCreated,
    }
}

/// How the region gained or lost the bytes of a material.
fn import_change(difference: &Difference, key: &KeySnapshot) -> Option<KeyChange> {
    match *difference {
        Difference::Material { before, after, .. } => {
            let material = after.id;
            match (before.is_some_and(|it| it.held), after.held, after.expires) {
                (false, true, expires) => Some(KeyChange::ImportKeyMaterial {
                    material,
                    new: key.author && before.is_none(),
                    expires,
                }),
                // Expired material keeps its date. Deleted material does not.
                (true, false, Some(_)) => Some(KeyChange::MaterialExpired { material }),
                (true, false, None) => Some(KeyChange::DeleteImportedKeyMaterial { material }),
                _ => None,
            }
        }
        Difference::MaterialRemoved(it) if it.held => Some(match key.author {
            true => KeyChange::DeleteImportedKeyMaterial { material: it.id },
            false => KeyChange::MaterialDiscarded { material: it.id },
        }),
        _ => None,
    }
}

fn state_change(old: &KeySnapshot, new: &KeySnapshot, has_imported: bool) -> Option<KeyChange> {
    let days = new.days_until_deletion;
    match (is_pending_deletion(old), is_pending_deletion(new)) {
        (false, true) => Some(KeyChange::ScheduleKeyDeletion { days }),
        (true, false) => Some(KeyChange::CancelKeyDeletion),
        _ if old.state == KeyState::Creating && new.state != old.state => {
            Some(KeyChange::ReplicaReady { state: new.state })
        }
        // An import also enables the key.
        _ if old.enabled == new.enabled || has_imported => None,
        _ if new.enabled => Some(KeyChange::EnableKey),
        _ => Some(KeyChange::DisableKey),
    }
}

/// What only the primary decides.
fn primary_changes(
    old: &KeySnapshot,
    new: &KeySnapshot,
    differences: &[Difference],
) -> Vec<KeyChange> {
    let is_added = |it: &&RegionName| !old.replicas.contains_key(*it) && **it != old.primary;
    let added = new.replicas.keys().filter(is_added).cloned();
    let mut found: Vec<KeyChange> = added.map(|to| KeyChange::ReplicateKey { to }).collect();
    let has_heard = found.is_empty() && new.external && !new.replicas.is_empty();
    // A whole hand-over may lie between two snapshots.
    let to = match new.author {
        true => new.handing_over_to.clone(),
        false => Some(new.primary.clone()),
    };
    let to = to.filter(|to| old.handing_over_to.as_ref() != Some(to));
    found.extend(to.map(|to| KeyChange::UpdatePrimaryRegion { to }));
    let is_on_demand = new.on_demand_rotations > old.on_demand_rotations;
    if is_on_demand {
        let material = new.rotation.as_ref().and_then(|(material, _)| *material);
        found.push(KeyChange::RotateKeyOnDemand { material });
    }
    found.extend(differences.iter().filter_map(|it| match *it {
        Difference::RotationBegan(_) if !is_on_demand => Some(KeyChange::AutomaticRotation),
        Difference::Material { before, after, .. }
            if has_heard
                && after.state == MaterialState::PendingRotation
                && before.is_none_or(|it| it.state != after.state) =>
        {
            Some(KeyChange::MaterialReady { material: after.id })
        }
        _ => None,
    }));
    found
}
