//! A key set as its regions see it, each for itself, and what can be read from that.

use std::collections::BTreeMap;

use meridian_analysis::key::{self, WatchedStatus, is_restoring, snapshot};
use meridian_chaos::Fault;
use meridian_proto::v1::{KeySetMaterial, KeySetState};

use crate::waits::Wait;

/// State of a material that encrypts.
pub const CURRENT: &str = "CURRENT";
/// State of a material that encrypted once.
pub const NON_CURRENT: &str = "NON_CURRENT";
/// State of a material that every region holds and that can be rotated to.
pub const PENDING_ROTATION: &str = "PENDING_ROTATION";
/// State of a material that some region has yet to import.
pub const PENDING_IMPORT_AND_ROTATION: &str = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";
/// Import state of a material whose bytes a region holds.
pub const IMPORTED: &str = "IMPORTED";

/// Key states that end by themselves, and in which most operations fail.
pub const TRANSIENT_STATES: [&str; 2] = ["Creating", "Updating"];

/// The last known state of one key, by region. A region that was not heard of
/// or that lacks the key has none.
#[derive(Clone, Debug, Default)]
pub struct KeySet {
    pub(crate) states: BTreeMap<String, KeySetState>,
    /// The last states of regions that have become unreachable, to show what changed meanwhile.
    outdated: BTreeMap<String, KeySetState>,
    /// The active faults, as of the last `Watch::with_faults`.
    pub faults: Vec<Fault>,
    /// Whether the cluster has listed them.
    pub knows_faults: bool,
    /// What ends by itself in the regions, as of the same moment.
    pub waits: Vec<Wait>,
}

impl KeySet {
    /// Whether a replica has imported pending material, and the primary does not know that yet.
    pub fn is_unacknowledged(&self, region: &str, id: &str) -> bool {
        let Some(primary) = self.at(region).and_then(|it| self.at(&it.primary_region)) else {
            return false;
        };
        let member = primary.members.iter().find(|it| it.region == region);
        self.material(region, id)
            .is_some_and(|it| it.import_state.as_deref() == Some(IMPORTED))
            && material(primary, id)
                .is_some_and(|it| it.key_material_state == PENDING_IMPORT_AND_ROTATION)
            && member.is_some_and(|it| !it.held_key_material_ids.iter().any(|held| held == id))
    }

    /// Takes the newer state of a region and gives what became different, in words.
    pub fn learn(&mut self, region: &str, state: KeySetState) -> Vec<String> {
        let outdated = self.outdated.remove(region);
        let before = self.states.get(region).or(outdated.as_ref());
        let differences = differences(before, &state);
        if state.deleted {
            self.states.remove(region);
        } else {
            self.states.insert(region.to_owned(), state);
        }
        differences
    }

    /// Stops relying on the region's last state. Returns whether there was one.
    pub fn forget(&mut self, region: &str) -> bool {
        let last = self.states.remove_entry(region);
        let was_known = last.is_some();
        self.outdated.extend(last);
        was_known
    }

    /// What the region said last.
    pub fn at(&self, region: &str) -> Option<&KeySetState> {
        self.states.get(region)
    }

    /// What the key waits for, in the sentences that the console shows too.
    pub fn status(&self, regions: &[String], is_external: bool) -> WatchedStatus {
        let states: Vec<_> = self.states.values().collect();
        key::watched_status(&states, regions, is_external, &self.faults)
    }

    /// The material as the region knows it.
    pub fn material(&self, region: &str, id: &str) -> Option<&KeySetMaterial> {
        self.at(region).and_then(|state| material(state, id))
    }

    /// Every material, once for each region that knows it.
    pub fn materials(&self) -> impl Iterator<Item = &KeySetMaterial> {
        self.states.values().flat_map(|state| &state.materials)
    }

    /// Whether the region knows the material's ID, and its key state allows an import.
    pub fn can_import(&self, region: &str, id: &str) -> bool {
        self.at(region)
            .is_some_and(|state| material(state, id).is_some() && accepts_imports(state))
    }

    /// Whether the material has this state in all of the regions.
    pub fn all_show(&self, regions: &[String], id: &str, material_state: &str) -> bool {
        regions.iter().all(|region| {
            self.material(region, id)
                .is_some_and(|material| material.key_material_state == material_state)
        })
    }

    /// Whether all of the regions have a current material and agree on it, and
    /// none knows of a running rotation.
    pub fn settled_material(&self, regions: &[String]) -> Option<String> {
        let mut settled: Option<&String> = None;
        for region in regions {
            let state = self.at(region).filter(|state| state.rotation.is_none())?;
            let current = state.current_key_material_id.as_ref()?;
            if settled.is_some_and(|other| other != current) {
                return None;
            }
            settled = Some(current);
        }
        settled.cloned()
    }

    /// The ids of all materials that any region knows, oldest first.
    pub fn material_ids(&self, regions: &[String]) -> Vec<String> {
        let mut ids: Vec<String> = Vec::new();
        let states = regions.iter().filter_map(|region| self.at(region));
        for material in states.flat_map(|state| &state.materials) {
            if !ids.contains(&material.key_material_id) {
                ids.push(material.key_material_id.clone());
            }
        }
        ids
    }
}

/// Whether an import need not wait for the key state to change.
pub fn accepts_imports(state: &KeySetState) -> bool {
    !TRANSIENT_STATES.contains(&state.key_state.as_str()) || is_restoring(state)
}

/// The material with this id.
pub fn material<'a>(state: &'a KeySetState, id: &str) -> Option<&'a KeySetMaterial> {
    let mut materials = state.materials.iter();
    materials.find(|material| material.key_material_id == id)
}

/// The material that the next rotation leads to.
pub fn pending(state: &KeySetState) -> Option<&KeySetMaterial> {
    let states = [PENDING_ROTATION, PENDING_IMPORT_AND_ROTATION];
    let mut materials = state.materials.iter();
    materials.find(|it| states.contains(&it.key_material_state.as_str()))
}

/// Whether the region has the bytes of this imported material.
pub fn is_imported(state: &KeySetState, id: &str) -> bool {
    material(state, id).is_some_and(|it| it.import_state.as_deref() == Some(IMPORTED))
}

/// The beginning of a material id: enough to tell the materials of a key apart.
pub fn short(id: &str) -> &str {
    id.get(..12).unwrap_or(id)
}

/// What became different from one state of a region to the next, a line each.
/// Nothing for the first state: that is no change.
fn differences(before: Option<&KeySetState>, after: &KeySetState) -> Vec<String> {
    if after.deleted {
        return vec!["the key was deleted".to_owned()];
    }
    let Some(before) = before else {
        return Vec::new();
    };
    let both = snapshot(before).zip(snapshot(after));
    let found = both.map_or_else(Vec::new, |(old, new)| key::differences(&old, &new));
    let mut lines: Vec<String> = found.iter().map(ToString::to_string).collect();
    // A snapshot does not have the confirmations of a rotation.
    if let (Some(old), Some(new)) = (&before.rotation, &after.rotation)
        && old.waiting_for_regions != new.waiting_for_regions
    {
        lines.push(match new.waiting_for_regions.as_slice() {
            [] => "every region has acknowledged the rotation".to_owned(),
            regions => format!("rotation waits for {}", regions.join(", ")),
        });
    }
    lines
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::KeySetRotation;

    use super::*;
    use crate::test_support::state;

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|&name| name.to_owned()).collect()
    }

    #[test]
    fn a_state_is_reached_when_every_region_shows_it() {
        let mut set = KeySet::default();
        let regions = names(&["eu", "us"]);
        assert!(!set.all_show(&regions, "m2", PENDING_ROTATION));
        set.learn("us", state(&[("m2", PENDING_ROTATION, true)]));
        assert!(!set.all_show(&regions, "m2", PENDING_ROTATION));
        set.learn("eu", state(&[("m2", PENDING_IMPORT_AND_ROTATION, true)]));
        assert!(!set.all_show(&regions, "m2", PENDING_ROTATION));
        set.learn("eu", state(&[("m2", PENDING_ROTATION, true)]));
        assert!(set.all_show(&regions, "m2", PENDING_ROTATION));
    }

    #[test]
    fn regions_are_settled_when_they_agree_and_nothing_runs() {
        let regions = names(&["eu", "us"]);
        let mut set = KeySet::default();
        set.learn("us", state(&[("m1", CURRENT, true)]));
        assert_eq!(set.settled_material(&regions), None);
        set.learn("eu", state(&[("m2", CURRENT, true)]));
        assert_eq!(set.settled_material(&regions), None);
        let mut rotating = state(&[("m1", CURRENT, true)]);
        rotating.rotation = Some(KeySetRotation::default());
        set.learn("eu", rotating);
        assert_eq!(set.settled_material(&regions), None);
        set.learn("eu", state(&[("m1", CURRENT, true)]));
        assert_eq!(set.settled_material(&regions).as_deref(), Some("m1"));
    }

    #[test]
    fn a_first_look_is_no_change() {
        assert!(
            KeySet::default()
                .learn("eu", state(&[("m1", CURRENT, true)]))
                .is_empty()
        );
    }

    #[test]
    fn every_change_of_a_material_is_told_once() {
        let (m1, m2) = ("1".repeat(64), "2".repeat(64));
        let mut set = KeySet::default();
        set.learn("eu", state(&[(&m1, CURRENT, true)]));
        let heard = state(&[
            (&m1, CURRENT, true),
            (&m2, PENDING_IMPORT_AND_ROTATION, false),
        ]);
        assert_eq!(
            set.learn("eu", heard.clone()),
            ["material 222222222222: new, PENDING_MULTI_REGION_IMPORT_AND_ROTATION, not imported"]
        );
        assert!(set.learn("eu", heard).is_empty());
        let imported = state(&[
            (&m1, CURRENT, true),
            (&m2, PENDING_IMPORT_AND_ROTATION, true),
        ]);
        assert_eq!(
            set.learn("eu", imported),
            ["material 222222222222: imported"]
        );
        let switched = state(&[(&m1, "NON_CURRENT", true), (&m2, CURRENT, true)]);
        assert_eq!(
            set.learn("eu", switched),
            [
                "material 111111111111: CURRENT → NON_CURRENT, imported",
                "material 222222222222: PENDING_MULTI_REGION_IMPORT_AND_ROTATION → CURRENT, imported",
            ]
        );
        let replaced = state(&[(&m2, CURRENT, true)]);
        assert_eq!(set.learn("eu", replaced), ["material 111111111111 removed"]);
    }

    #[test]
    fn a_rotation_tells_when_it_begins_and_for_whom_it_waits() {
        let (m1, m2) = ("1".repeat(64), "2".repeat(64));
        let mut set = KeySet::default();
        let mut rotating = state(&[(&m1, CURRENT, true)]);
        set.learn("us", rotating.clone());
        let waiting = |regions: &[&str]| {
            Some(KeySetRotation {
                key_material_id: Some(m2.clone()),
                waiting_for_regions: names(regions),
                ..Default::default()
            })
        };
        rotating.rotation = waiting(&["ap", "eu"]);
        assert_eq!(
            set.learn("us", rotating.clone()),
            ["rotation to 222222222222 started"]
        );
        rotating.rotation = waiting(&["ap"]);
        assert_eq!(set.learn("us", rotating.clone()), ["rotation waits for ap"]);
        rotating.rotation = waiting(&[]);
        assert_eq!(
            set.learn("us", rotating),
            ["every region has acknowledged the rotation"]
        );
    }

    #[test]
    fn a_deleted_key_is_forgotten() {
        let mut set = KeySet::default();
        set.learn("eu", state(&[("m1", CURRENT, true)]));
        let gone = KeySetState {
            deleted: true,
            ..Default::default()
        };
        assert_eq!(set.learn("eu", gone), ["the key was deleted"]);
        assert!(set.at("eu").is_none());
    }
}
