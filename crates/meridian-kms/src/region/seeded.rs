//! What a region has taken from a seed file. A record outlives its key, so that a restart can tell
//! a changed file from a key that was changed or deleted since.

use imbl::OrdMap;
use meridian_crypto::{Entropy, Material, MaterialId, Sealed, Vault};
use serde::{Deserialize, Serialize};

use crate::arn::KeyRef;
use crate::key::Key;
use crate::key_set::{Origin, RotationType};
use crate::region::Region;
use crate::region::automatic_rotation::associate;

/// Identifies the entry of one key in a seed file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeedDigest(pub String);

/// A step of seeding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeedStep {
    /// The region has applied the entry of this key.
    Key { key: KeyRef, digest: SeedDigest },
    /// It has applied all entries of a file.
    File,
    /// A past automatic rotation of an `AWS_KMS` key. RotateKeyOnDemand would use up its quota.
    Rotation {
        key: KeyRef,
        material: MaterialId,
        sealed: Sealed,
    },
}

impl SeedStep {
    /// Plans a rotation to key material of a seed file.
    pub fn rotation(key: KeyRef, to: &Material, vault: &Vault, entropy: &mut dyn Entropy) -> Self {
        let material = Vault::seeded_material_id(&key.id, to);
        let sealed = vault.seal(&key.id, &material, to, entropy);
        SeedStep::Rotation {
            key,
            material,
            sealed,
        }
    }
}

/// The finished steps of a region.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Seeded {
    /// The entry that was last applied for each key.
    pub keys: OrdMap<KeyRef, SeedDigest>,
    /// Whether any file was applied to its end. Releases up to 0.2.0 did not record that.
    pub has_finished: bool,
}

impl Region {
    pub fn seeded(&self) -> &Seeded {
        &self.seeded
    }

    /// Whether a multi-Region key was deleted here. Other keys leave no tombstone.
    pub fn has_deleted(&self, key: &KeyRef) -> bool {
        self.gone.contains_key(key) && !self.keys.contains_key(key)
    }

    pub(crate) fn record_seed_step(&mut self, step: &SeedStep) {
        match step {
            SeedStep::Key { key, digest } => {
                self.seeded.keys.insert(*key, digest.clone());
            }
            SeedStep::File => self.seeded.has_finished = true,
            SeedStep::Rotation {
                key,
                material,
                sealed,
            } => {
                let found = self.key(key).filter(|it| {
                    it.is_primary()
                        && it.shared.origin == Origin::AwsKms
                        && it.shared.rotation.is_none()
                        && it.shared.material(material).is_none()
                });
                let Some(found) = found else { return };
                let (mut key, now) = (Key::clone(found), self.now());
                associate(&mut key, *material, sealed.clone());
                key.shared
                    .accept_rotation(RotationType::Automatic, now, now);
                self.put(key);
            }
        }
    }
}
