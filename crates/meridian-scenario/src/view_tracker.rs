//! Keeps a [`View`] up to date with the states of the regions, live or simulated. It resolves every
//! name, alias, ID and ARN that the scenario uses, and reads only the keys that changed.

use std::collections::{BTreeMap, BTreeSet};

use meridian_chaos::key_names;
use meridian_kms::{KeyRef, Region};

use crate::action::Action;
use crate::bindings::Bindings;
use crate::key::InitialKey;
use crate::key_name::KeyName;
use crate::scenario::Scenario;
use crate::step::Trigger;
use crate::view::{KeyView, View};

pub struct ViewTracker {
    view: View,
    regions: BTreeMap<String, TrackedRegion>,
    /// The ways in which the scenario writes each name, ID or alias, such as with a region.
    spellings: BTreeMap<String, BTreeSet<String>>,
    /// The names, IDs and aliases that have resolved to each key.
    names: BTreeMap<KeyRef, BTreeSet<String>>,
}

struct TrackedRegion {
    state: Region,
    /// The keys with each ID or alias that the scenario uses, one for each account.
    keys: BTreeMap<String, BTreeSet<KeyRef>>,
}

impl ViewTracker {
    pub fn new(scenario: &Scenario) -> ViewTracker {
        let mut defined: BTreeSet<&str> = scenario.keys.iter().map(InitialKey::name).collect();
        let mut used = defined.clone();
        for step in &scenario.timeline {
            if let Trigger::When(condition) = &step.trigger {
                used.insert(&condition.key);
            }
            used.extend(match &step.action {
                Action::Call { call, .. } => {
                    defined.extend(call.creates().or(call.assigned_alias()));
                    call.key()
                }
                Action::Holds { condition, .. } => Some(condition.key.as_str()),
                Action::Show { key, .. } => Some(key.as_str()),
                _ => None,
            });
        }
        let (mut view, mut spellings) = (View::default(), BTreeMap::<_, BTreeSet<_>>::new());
        for text in used {
            let parts = KeyName::of(text);
            spellings
                .entry(parts.name.to_owned())
                .or_default()
                .insert(text.to_owned());
            if parts.account.is_some() || !defined.contains(parts.name) {
                view.unknown.insert(text.to_owned());
            }
        }
        ViewTracker {
            view,
            spellings,
            regions: BTreeMap::new(),
            names: BTreeMap::new(),
        }
    }

    /// Each name, alias, ID and ARN of a key, as the scenario writes it.
    pub fn used_keys(&self) -> impl Iterator<Item = &String> {
        self.spellings.values().flatten()
    }

    /// The key that a name, alias, ID or ARN means in some region.
    pub fn key(&self, text: &str, bindings: &Bindings) -> Option<KeyRef> {
        self.regions
            .values()
            .find_map(|it| it.resolve(text, bindings))
    }

    pub fn view(&self) -> &View {
        &self.view
    }

    /// Returns the keys of the view that may have changed. A region that is left out keeps its last
    /// known state.
    pub fn update(&mut self, states: &[&Region], bindings: &mut Bindings) -> Vec<String> {
        let mut names: BTreeSet<String> = bindings.new_names.drain(..).collect();
        let mut keys = std::mem::take(&mut bindings.renumbered);
        if self.spellings.is_empty() {
            return Vec::new();
        }
        for state in states {
            keys.extend(self.update_region(state, &mut names));
        }
        names.extend(
            keys.iter()
                .filter_map(|key| self.names.get(key))
                .flatten()
                .cloned(),
        );
        let changed = names.iter().filter_map(|name| self.spellings.get(name));
        let changed: Vec<String> = changed.flatten().cloned().collect();
        for text in &changed {
            self.update_key(text, bindings);
        }
        changed
    }

    /// Returns the keys that have changed, and adds their IDs and aliases to `names`.
    fn update_region(&mut self, state: &Region, names: &mut BTreeSet<String>) -> Vec<KeyRef> {
        let region = self
            .regions
            .entry(state.name().to_string())
            .or_insert_with(|| TrackedRegion {
                state: Region::new(state.name().clone()),
                keys: BTreeMap::new(),
            });
        let before = std::mem::replace(&mut region.state, state.clone());
        let difference = state.difference(&before);
        let changed = difference.changed.iter().map(|it| it.key);
        let changed: Vec<KeyRef> = changed.chain(difference.gone).collect();
        for key in &changed {
            for (state, exists) in [(&before, false), (state, state.key(key).is_some())] {
                let all = key_names(state, key).into_iter();
                for name in all.filter(|it| self.spellings.contains_key(it)) {
                    let keys = region.keys.entry(name.clone()).or_default();
                    match exists {
                        true => keys.insert(*key),
                        false => keys.remove(key),
                    };
                    names.insert(name);
                }
            }
        }
        changed
    }

    fn update_key(&mut self, text: &str, bindings: &mut Bindings) {
        // A replica is the same key, even if its region does not have the alias.
        let anywhere = self.key(text, bindings);
        let mut by_region = BTreeMap::new();
        for (name, region) in &self.regions {
            let here = region.resolve(text, bindings);
            let Some(key) = here.or(anywhere) else {
                continue;
            };
            self.names
                .entry(key)
                .or_default()
                .insert(KeyName::of(text).name.to_owned());
            let state = region.state.key_set_state(&key);
            if let Some(mut seen) = KeyView::of(&state, |id| bindings.number_of(id)) {
                seen.lacks_alias = here.is_none();
                seen.members.retain(|it| self.regions.contains_key(it));
                by_region.insert(name.clone(), seen);
                bindings.add_key(None, key);
                if let Some(found) = region.state.key(&key) {
                    bindings.set_spec(key, found.shared.spec.name(), name.as_str());
                }
                self.view.unknown.remove(text);
            }
        }
        self.view.keys.insert(text.to_owned(), by_region);
    }
}

impl TrackedRegion {
    fn resolve(&self, text: &str, bindings: &Bindings) -> Option<KeyRef> {
        let parts = KeyName::of(text);
        let bound = bindings.key_in(text, self.state.name().as_str());
        if bound.is_some() && !parts.is_alias() {
            return bound;
        }
        let account = parts.account.or(bound.map(|key| key.account));
        let mut keys = self.keys.get(parts.name)?.iter().copied();
        keys.find(|key| account.is_none_or(|it| it == key.account))
    }
}
