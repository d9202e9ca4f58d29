//! What a key of a seed file looks like in a new cluster, without starting one.

use meridian_crypto::KeySpec;
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_kms::{KeyState, KeyUsage, MaterialState, RegionName, Timestamp, Version};

use crate::key_overrides::SeededState;
use crate::seed::key::{SeededKey, SeededMaterial};

impl SeededKey {
    /// The key in one of its regions, for its status. It lacks generated key material, versions,
    /// counters and the date of a deletion.
    pub fn snapshot(&self, region: &RegionName, now: Timestamp) -> KeySnapshot {
        let (author, given) = (*region == self.region, self.state_in(region));
        let materials = self.material_snapshots(region, now);
        let lacks_material = self.is_external()
            && (materials.is_empty()
                || materials
                    .iter()
                    .any(|it| it.state.is_permanent() && !it.held));
        let report = |replica: &RegionName| {
            let held = self
                .material_snapshots(replica, now)
                .into_iter()
                .filter(|it| it.held);
            (replica.clone(), held.map(|it| it.id).collect())
        };
        KeySnapshot {
            key: self.reference(),
            author,
            state: match given {
                Some(SeededState::PendingDeletion) if author && !self.replicas.is_empty() => {
                    KeyState::PendingReplicaDeletion
                }
                Some(SeededState::PendingDeletion) => KeyState::PendingDeletion,
                _ if lacks_material => KeyState::PendingImport,
                Some(SeededState::Disabled) => KeyState::Disabled,
                Some(SeededState::Enabled) | None => KeyState::Enabled,
            },
            description: self.description_in(region).into(),
            aliases: self.aliases_in(region).to_vec(),
            enabled: given != Some(SeededState::Disabled),
            version: Version::default(),
            primary: self.region.clone(),
            spec: KeySpec::from_name(self.spec()).unwrap_or(KeySpec::SymmetricDefault),
            usage: KeyUsage::from_name(self.usage()).unwrap_or_default(),
            days_until_deletion: None,
            external: self.is_external(),
            replicas: self
                .replicas
                .iter()
                .map(|it| (it.clone(), Version::default()))
                .collect(),
            materials,
            rotation: None,
            rotation_ends: None,
            creating_until: None,
            handing_over_to: None,
            on_demand_rotations: 0,
            reported: self
                .replicas
                .iter()
                .filter(|_| author)
                .map(report)
                .collect(),
        }
    }

    fn material_snapshots(&self, region: &RegionName, now: Timestamp) -> Vec<MaterialSnapshot> {
        let permanent = self.permanent_materials().len();
        let snapshot = |(number, material): (usize, &SeededMaterial)| {
            let expires = |region: &RegionName| material.expiry_in(region).map(|it| it.time(now));
            let is_held = |region: &RegionName| {
                material.is_for(region) && expires(region).is_none_or(|it| it > now)
            };
            Some(MaterialSnapshot {
                id: self.material_id(material)?,
                state: if number < permanent {
                    MaterialState::NonCurrent
                } else if number == permanent {
                    MaterialState::Current
                } else if self.replicas.is_empty() || self.regions().all(is_held) {
                    MaterialState::PendingRotation
                } else {
                    MaterialState::PendingMultiRegionImportAndRotation
                },
                registered: Version::default(),
                held: is_held(region),
                expires: expires(region).filter(|_| material.is_for(region)),
                rotated: (2..=permanent).contains(&number),
            })
        };
        (1..).zip(&self.materials).filter_map(snapshot).collect()
    }
}
