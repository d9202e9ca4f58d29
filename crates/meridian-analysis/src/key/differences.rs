//! The differences between two snapshots of a key in one region.

use std::fmt;

use meridian_crypto::MaterialId;
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_kms::{KeyState, RegionName};

use super::short;

/// One difference. It displays as a line of `meridian key rotate --watch`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The key state, before and after.
    State(KeyState, KeyState),
    /// The primary region, before and after.
    Primary(RegionName, RegionName),
    /// A rotation began, to this material if there is one.
    RotationBegan(Option<MaterialId>),
    /// A material is new, has another state, or has gained or lost its bytes.
    Material {
        before: Option<MaterialSnapshot>,
        after: MaterialSnapshot,
        /// The key's material is imported, not generated.
        external: bool,
    },
    /// A material no longer belongs to the key.
    MaterialRemoved(MaterialSnapshot),
}

/// All differences in the state, the primary, the rotation and the materials.
pub fn differences(old: &KeySnapshot, new: &KeySnapshot) -> Vec<Difference> {
    let mut found = Vec::new();
    if old.state != new.state {
        found.push(Difference::State(old.state, new.state));
    }
    if old.primary != new.primary {
        found.push(Difference::Primary(
            old.primary.clone(),
            new.primary.clone(),
        ));
    }
    if let (None, Some((material, _))) = (&old.rotation, &new.rotation) {
        found.push(Difference::RotationBegan(*material));
    }
    for &after in &new.materials {
        let before = old.material(&after.id).copied();
        if before.is_none_or(|it| (it.state, it.held) != (after.state, after.held)) {
            found.push(Difference::Material {
                before,
                after,
                external: new.external,
            });
        }
    }
    let removed = old
        .materials
        .iter()
        .filter(|it| new.material(&it.id).is_none());
    found.extend(removed.copied().map(Difference::MaterialRemoved));
    found
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::State(old, new) => write!(f, "key state {} → {}", old.name(), new.name()),
            Self::Primary(old, new) => write!(f, "primary {old} → {new}"),
            Self::RotationBegan(material) => match material {
                Some(id) => write!(f, "rotation to {} started", short(id)),
                None => f.write_str("rotation started"),
            },
            Self::MaterialRemoved(it) => write!(f, "material {} removed", short(&it.id)),
            Self::Material {
                before,
                after,
                external,
            } => {
                let state = after.state.name();
                let held = match (external, after.held) {
                    (false, _) => "",
                    (true, true) => ", imported",
                    (true, false) => ", not imported",
                };
                write!(f, "material {}: ", short(&after.id))?;
                match before {
                    None => write!(f, "new, {state}{held}"),
                    Some(it) if it.state != after.state => {
                        write!(f, "{} → {state}{held}", it.state.name())
                    }
                    Some(_) if after.held => f.write_str("imported"),
                    Some(_) => f.write_str("deleted or expired"),
                }
            }
        }
    }
}
