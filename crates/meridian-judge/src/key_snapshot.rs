//! What a region has agreed on about one key, without secrets: the part that promises need.

use meridian_crypto::{KeySpec, MaterialId};
use meridian_kms::Key;
use meridian_kms::MaterialState;
use meridian_kms::Origin;
use meridian_kms::Role;
use meridian_kms::Version;
use meridian_kms::{KeyRef, KeyState, KeyUsage, Region, RegionName, Timestamp, VecMap};
use serde::{Deserialize, Serialize};

/// One key as one region has it at one time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeySnapshot {
    pub key: KeyRef,
    /// Does this region author the shared properties?
    pub author: bool,
    pub state: KeyState,
    /// The user's description of it in this region.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its names in this region.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aliases: Vec<String>,
    /// Whether it was last enabled or disabled.
    pub enabled: bool,
    /// The version of the shared properties here.
    pub version: Version,
    /// The region that is primary, as known here.
    pub primary: RegionName,
    pub spec: KeySpec,
    #[serde(default, skip_serializing_if = "KeyUsage::is_default")]
    pub usage: KeyUsage,
    /// What is left of the waiting period, if its deletion is scheduled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub days_until_deletion: Option<i64>,
    /// Imported material?
    pub external: bool,
    /// The replicas by the version at which they joined.
    pub replicas: VecMap<RegionName, Version>,
    /// All materials, oldest first.
    pub materials: Vec<MaterialSnapshot>,
    /// The material that a rotation under way leads to, if it has one, and its members.
    pub rotation: Option<(Option<MaterialId>, VecMap<RegionName, Version>)>,
    /// At the primary: the earliest end of that rotation, by the region's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotation_ends: Option<Timestamp>,
    /// At a replica: the earliest end of the state `Creating`, by the region's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creating_until: Option<Timestamp>,
    /// Where the primary role is going.
    pub handing_over_to: Option<RegionName>,
    /// Rotations on demand that were accepted.
    pub on_demand_rotations: u32,
    /// At the author: the materials that each replica has reported to hold.
    pub reported: VecMap<RegionName, Vec<MaterialId>>,
}

/// One material of a key as one region has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaterialSnapshot {
    pub id: MaterialId,
    pub state: MaterialState,
    pub registered: Version,
    /// Are its bytes here?
    pub held: bool,
    /// When time alone destroys its bytes, or has destroyed them.
    pub expires: Option<Timestamp>,
    /// Has it become current by a rotation?
    pub rotated: bool,
}

impl KeySnapshot {
    /// The snapshot of a key in a region.
    pub fn of(key: &Key, here: &Region) -> KeySnapshot {
        KeySnapshot::at(key, here.name(), here.now())
    }

    /// The same for a region of which only the name and the time are known.
    pub fn at(key: &Key, here: &RegionName, now: Timestamp) -> KeySnapshot {
        let shared = &key.shared;
        let materials = shared.materials.iter().map(|material| MaterialSnapshot {
            id: material.id,
            state: material.state,
            registered: material.registered,
            held: key.sealed(&material.id).is_some(),
            expires: key.held.get(&material.id).and_then(|held| held.expires),
            rotated: material.rotation.is_some(),
        });
        let reported = key.reports().iter().map(|(region, report)| {
            let held = report.held.iter().copied().collect();
            (region.clone(), held)
        });
        let own_rotation = shared.rotation.as_ref().filter(|_| key.is_primary());
        KeySnapshot {
            key: key.key,
            author: matches!(key.role, Role::Primary { .. }),
            state: key.state(here),
            description: key.description.clone(),
            aliases: key.aliases.iter().map(ToString::to_string).collect(),
            enabled: key.enabled,
            version: shared.version,
            primary: shared.primary.clone(),
            spec: shared.spec,
            usage: shared.usage,
            days_until_deletion: key.days_until_deletion(now),
            external: shared.origin == Origin::External,
            replicas: shared.replicas.clone(),
            materials: materials.collect(),
            rotation: shared
                .rotation
                .as_ref()
                .map(|rotation| (rotation.material, rotation.members.clone())),
            rotation_ends: own_rotation.map(|rotation| rotation.ends),
            creating_until: key.creating_until,
            handing_over_to: shared.hand_over.as_ref().map(|over| over.to.clone()),
            on_demand_rotations: shared.on_demand_rotations,
            reported: reported.collect(),
        }
    }

    /// The material that encrypts.
    pub fn current(&self) -> Option<&MaterialSnapshot> {
        let is_current = |material: &&MaterialSnapshot| material.state == MaterialState::Current;
        self.materials.iter().find(is_current)
    }

    pub fn material(&self, id: &MaterialId) -> Option<&MaterialSnapshot> {
        self.materials.iter().find(|material| material.id == *id)
    }

    /// Whether the running rotation waits for a client to import its material.
    pub fn rotation_needs_import(&self) -> bool {
        let material = self
            .rotation
            .as_ref()
            .and_then(|(id, _)| self.material(id.as_ref()?));
        material.is_some_and(|it| it.state == MaterialState::PendingMultiRegionImportAndRotation)
    }

    /// Whether this region may change the shared properties.
    pub fn is_primary(&self) -> bool {
        self.author && self.handing_over_to.is_none()
    }
}
