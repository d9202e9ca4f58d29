//! What every region has agreed on about the keys of a scenario. Only keys that changed are read
//! again.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyRef, Region};
use meridian_scenario::View;
use meridian_scenario::view::KeyView;

use crate::world::World;

pub(super) struct TrackedView {
    pub(super) view: View,
    /// The states that the view shows.
    regions: Vec<Region>,
    /// What the scenario calls each key.
    names: BTreeMap<KeyRef, String>,
}

impl TrackedView {
    /// For a world in which the scenario has not created a key yet.
    pub(super) fn new(world: &World) -> TrackedView {
        TrackedView {
            view: View::default(),
            regions: world.groups.iter().map(|it| it.agreed().clone()).collect(),
            names: BTreeMap::new(),
        }
    }

    /// Brings the view up to date, and returns the names of the keys that have changed.
    pub(super) fn update(&mut self, world: &mut World) -> Vec<String> {
        let mut changed: BTreeSet<String> = world.stage.created.drain(..).collect();
        let bindings = &world.stage.bindings;
        for name in &changed {
            self.names
                .extend(bindings.key(name).map(|key| (key, name.clone())));
        }
        for (group, before) in world.groups.iter().zip(&mut self.regions) {
            let difference = group.agreed().difference(before);
            let keys = difference
                .changed
                .iter()
                .map(|it| &it.key)
                .chain(&difference.gone);
            changed.extend(keys.filter_map(|key| self.names.get(key).cloned()));
            *before = group.agreed().clone();
        }
        for name in &changed {
            let Some(key) = bindings.key(name) else {
                continue;
            };
            let regions = world.groups.iter().filter_map(|group| {
                let state = group.agreed().key_set_state(&key);
                let seen = KeyView::of(&state, |id| bindings.number_of(id))?;
                Some((group.name.to_string(), seen))
            });
            self.view.keys.insert(name.clone(), regions.collect());
        }
        changed.into_iter().collect()
    }
}
