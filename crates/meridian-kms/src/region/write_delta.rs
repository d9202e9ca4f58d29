//! What one write has changed, and a view of a region in which only that write is not visible.
//!
//! Tags, aliases, grants and key material are reverted one by one, so later writes stay visible.
//! The shared properties of a key replicate as one value, and so does an IAM account. They can only
//! go back as a whole.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::arn::{AliasRef, KeyRef};
use crate::key::{Alias, Key};
use crate::key_store::{CustomKeyStore, StoreRef};
use crate::region::Region;
use crate::vec_map::VecMap;

/// An entry of a map before and after a write. `None` stands for an absent entry.
struct Changed<K, V> {
    id: K,
    before: Option<V>,
    after: Option<V>,
}

/// The changes of one write in its own region.
pub struct WriteDelta {
    keys: Vec<Changed<KeyRef, Arc<Key>>>,
    aliases: Vec<Changed<AliasRef, Alias>>,
    key_stores: Vec<Changed<StoreRef, Arc<CustomKeyStore>>>,
}

impl WriteDelta {
    /// `key` tells the write from concurrent ones, if it is about a key.
    pub fn between(before: &Region, after: &Region, key: Option<KeyRef>) -> WriteDelta {
        let is_own = |changed: KeyRef| key.is_none_or(|key| key == changed);
        let keys = changes(&before.keys, &after.keys).filter(|it| is_own(it.id));
        let aliases = changes(&before.aliases, &after.aliases);
        let key_stores = changes(before.key_stores(), after.key_stores());
        WriteDelta {
            keys: keys.collect(),
            aliases: aliases.filter(|it| it.targets().any(is_own)).collect(),
            key_stores: key_stores.filter(|_| key.is_none()).collect(),
        }
    }

    pub fn keys(&self) -> BTreeSet<KeyRef> {
        let targets = self.aliases.iter().flat_map(Changed::targets);
        self.keys.iter().map(|it| it.id).chain(targets).collect()
    }

    pub fn aliases(&self) -> impl Iterator<Item = &AliasRef> {
        self.aliases.iter().map(|it| &it.id)
    }

    pub fn changes_key_store(&self) -> bool {
        !self.key_stores.is_empty()
    }

    /// The key whose shared properties the write has changed, or may change by a replica's report.
    pub fn shared_key(&self) -> Option<KeyRef> {
        self.keys.iter().find_map(|it| {
            let (before, after) = (it.before.as_ref()?, it.after.as_ref()?);
            (before.shared != after.shared || before.report != after.report).then_some(it.id)
        })
    }
}

impl Changed<AliasRef, Alias> {
    fn targets(&self) -> impl Iterator<Item = KeyRef> {
        let aliases = self.before.iter().chain(&self.after);
        aliases.map(|alias| target(&self.id, alias))
    }
}

impl Region {
    /// Reverts a write in this view, except for the shared properties of its key.
    pub fn revert(&mut self, write: &WriteDelta) {
        for Changed { id, before, .. } in &write.aliases {
            self.show_alias(id, before.as_ref());
        }
        for Changed { id, before, after } in &write.keys {
            match (before, after) {
                (Some(before), Some(after)) => {
                    self.edit_key(id, |it| revert_key(it, before, after))
                }
                (None, _) => self.hide_key(id),
                // Time deletes a key, not a write.
                (_, None) => {}
            }
        }
        for Changed { id, before, .. } in &write.key_stores {
            match before {
                Some(store) => self.put_key_store(CustomKeyStore::clone(store)),
                None => self.key_stores.remove(id),
            }
        }
    }

    /// Gives a key in this view the shared properties that it had earlier.
    pub fn revert_shared_properties(&mut self, earlier: &Key) {
        self.edit_key(&earlier.key, |key| {
            // A replica drops the bytes of material that is no longer registered.
            for (id, held) in earlier.held.iter() {
                if key.shared.material(id).is_none() {
                    key.held.insert(*id, held.clone());
                }
            }
            key.shared = earlier.shared.clone();
            key.role = earlier.role.clone();
        });
    }

    /// Removes a key and its aliases from this view.
    pub fn hide_key(&mut self, id: &KeyRef) {
        let Some(key) = self.keys.remove(id) else {
            return;
        };
        self.unindex(Some(&key));
        for name in &key.aliases {
            let (account, name) = (id.account, name.clone());
            self.aliases.remove(&AliasRef { account, name });
        }
    }

    fn show_alias(&mut self, id: &AliasRef, alias: Option<&Alias>) {
        if let Some(current) = self.aliases.remove(id) {
            self.edit_key(&target(id, &current), |key| {
                key.aliases.remove(&id.name);
            });
        }
        if let Some(alias) = alias {
            self.aliases.insert(id.clone(), alias.clone());
            self.edit_key(&target(id, alias), |key| {
                key.aliases.insert(id.name.clone());
            });
        }
    }

    /// Changes a key in this view, and keeps its deadlines in step.
    pub(super) fn edit_key(&mut self, id: &KeyRef, edit: impl FnOnce(&mut Key)) {
        let Some(current) = self.key(id).cloned() else {
            return;
        };
        let mut edited = Key::clone(&current);
        edit(&mut edited);
        if edited != *current {
            self.unindex(Some(&current));
            self.index(&edited);
            self.show(Arc::new(edited));
        }
    }
}

fn revert_key(key: &mut Key, before: &Key, after: &Key) {
    // Every field is named, so that a new one has to be handled here.
    let Key {
        description,
        policy,
        consumers,
        enabled,
        deletion,
        has_lost_policy,
        tags,
        held,
        imports,
        grants,
        // These follow the region's aliases and key stores.
        aliases: _,
        custody: _,
        // These belong to replication.
        shared: _,
        role: _,
        report: _,
        creating_until: _,
        unlisted_replicas: _,
        // No write changes these.
        key: _,
        created: _,
        managed_for: _,
    } = key;
    revert_value(description, &before.description, &after.description);
    revert_value(enabled, &before.enabled, &after.enabled);
    revert_value(deletion, &before.deletion, &after.deletion);
    revert_value(
        has_lost_policy,
        &before.has_lost_policy,
        &after.has_lost_policy,
    );
    if before.policy != after.policy {
        // The parsed form of a policy includes the consumers.
        (*policy, *consumers) = (before.policy.clone(), before.consumers.clone());
    }
    revert_entries(tags, &before.tags, &after.tags);
    revert_entries(held, &before.held, &after.held);
    revert_entries(imports, &before.imports, &after.imports);
    for Changed { id, before, .. } in changes(&before.grants, &after.grants) {
        match before {
            Some(grant) => grants.insert(id, grant),
            None => grants.remove(&id),
        };
    }
}

fn revert_value<T: Clone + PartialEq>(value: &mut T, before: &T, after: &T) {
    if before != after {
        value.clone_from(before);
    }
}

fn revert_entries<K: Clone + Ord, V: Clone + PartialEq>(
    map: &mut VecMap<K, V>,
    before: &VecMap<K, V>,
    after: &VecMap<K, V>,
) {
    map.retain(|id, _| before.contains_key(id) || !after.contains_key(id));
    for (id, value) in before.iter() {
        if after.get(id) != Some(value) {
            map.insert(id.clone(), value.clone());
        }
    }
}

fn changes<K: Clone + Ord, V: Clone + PartialEq>(
    before: &OrdMap<K, V>,
    after: &OrdMap<K, V>,
) -> impl Iterator<Item = Changed<K, V>> {
    before.diff(after).map(|item| {
        let (id, before, after) = match item {
            DiffItem::Add(id, new) => (id, None, Some(new)),
            DiffItem::Update { old, new } => (old.0, Some(old.1), Some(new.1)),
            DiffItem::Remove(id, old) => (id, Some(old), None),
        };
        Changed {
            id: id.clone(),
            before: before.cloned(),
            after: after.cloned(),
        }
    })
}

fn target(id: &AliasRef, alias: &Alias) -> KeyRef {
    KeyRef {
        account: id.account,
        id: alias.target,
    }
}
