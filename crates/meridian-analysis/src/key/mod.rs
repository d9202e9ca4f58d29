//! What users are told about a key: what changed, what it waits for, and what can be done with it.
//! The terminal, the JSON documents and the page all display what is decided here.

mod actions;
mod annotator;
mod changes;
mod differences;
mod failover;
mod status;
mod wait_cause;
mod watched;

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_crypto::MaterialId;
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_kms::{KeyState, RegionName};

pub use actions::{Action, ActionKind, actions};
pub use annotator::{Annotated, Annotations, Annotator, FaultWords};
pub use changes::{KeyChange, changes};
pub use differences::{Difference, differences};
pub use failover::{KnownKey, RegionAccess, failover_risks, is_retired};
pub use status::{KeyStatus, Level, key_status};
pub use wait_cause::{longest_delay_ms, wait_cause};
pub use watched::{WatchedStatus, is_restoring, snapshot, watched_status};

/// One key in every region that has it.
pub type KeyByRegion = BTreeMap<RegionName, Arc<KeySnapshot>>;

/// The region that decides the shared properties. During a hand-over, the newer of two.
fn primary(key: &KeyByRegion) -> Option<(&RegionName, &KeySnapshot)> {
    let authors = key.iter().filter(|(_, it)| it.author);
    let (region, snapshot) = authors.max_by_key(|(_, it)| it.version)?;
    Some((region, snapshot))
}

/// The material that the next rotation leads to.
fn pending_material(key: &KeySnapshot) -> Option<&MaterialSnapshot> {
    key.materials.iter().find(|it| !it.state.is_permanent())
}

fn holds(key: &KeySnapshot, id: &MaterialId) -> bool {
    key.material(id).is_some_and(|it| it.held)
}

fn is_pending_deletion(key: &KeySnapshot) -> bool {
    matches!(
        key.state,
        KeyState::PendingDeletion | KeyState::PendingReplicaDeletion
    )
}

fn is_multi_region(key: &KeySnapshot) -> bool {
    key.key.id.to_string().starts_with("mrk-")
}

/// The start of a material ID, which is enough to tell the materials of a key apart.
fn short(id: &MaterialId) -> String {
    id.to_string().chars().take(12).collect()
}

/// `a, b and c`.
fn list(items: &[impl ToString]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    match items.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => items.concat(),
    }
}
