//! What one write has changed, and views of a region in which those parts are as they were then.
//!
//! A part is the tags of one key, its grants, its policy, the region's aliases, and so on. Each part
//! becomes visible by itself, but in the order of its writes.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::arn::{AliasRef, KeyRef, RegionName};
use crate::key::{Alias, Key};
use crate::key_set::HandOver;
use crate::key_store::{CustomKeyStore, StoreRef};
use crate::region::Region;
use crate::time::Timestamp;

/// Just before a write, or just after it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    Before,
    After,
}

#[derive(Clone, Copy)]
struct Versions<T> {
    before: T,
    after: T,
}

impl<T> Versions<T> {
    fn at(&self, moment: Moment) -> &T {
        match moment {
            Moment::Before => &self.before,
            Moment::After => &self.after,
        }
    }
}

/// A changed entry of a map. `None` stands for an absent one.
type Changed<K, V> = (K, Versions<Option<V>>);

/// The changes of one write in its own region.
pub struct WriteDelta {
    keys: Vec<Changed<KeyRef, Arc<Key>>>,
    key_stores: Vec<Changed<StoreRef, Arc<CustomKeyStore>>>,
    changed_aliases: Vec<AliasRef>,
    /// All aliases of the region, if any has changed.
    aliases: Option<Versions<OrdMap<AliasRef, Alias>>>,
}

impl WriteDelta {
    /// `key` tells the write from concurrent ones, if it is about a key.
    pub fn between(before: &Region, after: &Region, key: Option<KeyRef>) -> WriteDelta {
        let (mut changed_aliases, mut own_keys) = (Vec::new(), BTreeSet::from_iter(key));
        for (id, alias) in changes(&before.aliases, &after.aliases) {
            let account = id.account;
            let targets = alias.before.iter().chain(&alias.after);
            let targets = targets.map(|it| KeyRef {
                account,
                id: it.target,
            });
            if key.is_none_or(|key| targets.clone().any(|it| it == key)) {
                own_keys.extend(targets);
                changed_aliases.push(id);
            }
        }
        let keys = changes(&before.keys, &after.keys);
        let key_stores = changes(before.key_stores(), after.key_stores());
        WriteDelta {
            keys: keys
                .filter(|(id, _)| key.is_none() || own_keys.contains(id))
                .collect(),
            key_stores: key_stores.filter(|_| key.is_none()).collect(),
            aliases: (!changed_aliases.is_empty()).then(|| Versions {
                before: before.aliases.clone(),
                after: after.aliases.clone(),
            }),
            changed_aliases,
        }
    }

    pub fn keys(&self) -> impl Iterator<Item = KeyRef> {
        self.keys.iter().map(|(id, _)| *id)
    }

    /// A key as the write has left it.
    pub fn key_after(&self, id: &KeyRef) -> Option<&Key> {
        self.keys.iter().find(|it| it.0 == *id)?.1.after.as_deref()
    }

    pub fn aliases(&self) -> impl Iterator<Item = &AliasRef> {
        self.changed_aliases.iter()
    }

    pub fn changes_key_store(&self) -> bool {
        !self.key_stores.is_empty()
    }

    /// The key whose shared properties the write has changed, or may change by a replica's report.
    pub fn shared_key(&self) -> Option<KeyRef> {
        self.keys.iter().find_map(|(id, key)| {
            let (before, after) = (key.before.as_ref()?, key.after.as_ref()?);
            (before.shared != after.shared || before.report != after.report).then_some(*id)
        })
    }
}

impl Region {
    /// Sets the parts that a write has changed back to a moment, except for shared properties.
    pub fn revert(&mut self, write: &WriteDelta, moment: Moment) {
        if let Some(aliases) = &write.aliases {
            self.aliases = aliases.at(moment).clone();
        }
        for (id, key) in &write.keys {
            match (key.before.as_deref(), key.after.as_deref()) {
                (Some(before), Some(after)) => {
                    self.edit_key(id, |it| revert_key(it, Versions { before, after }, moment));
                }
                (None, _) if moment == Moment::Before => self.hide_key(id),
                _ => {}
            }
        }
        // Time goes on to change a key store after its write, so only the earlier version is known.
        for (id, store) in write.key_stores.iter().filter(|_| moment == Moment::Before) {
            match &store.before {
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

    /// Shows a replica in the state Creating.
    pub fn show_creating(&mut self, id: &KeyRef) {
        self.edit_key(id, |key| key.creating_until = Some(Timestamp(i64::MAX)));
    }

    /// Shows a primary key in the state Updating.
    pub fn show_updating(&mut self, id: &KeyRef, to: &RegionName) {
        let hand_over = HandOver {
            to: to.clone(),
            reports: Default::default(),
            joining: Default::default(),
        };
        self.edit_key(id, |key| key.shared.hand_over = Some(Box::new(hand_over)));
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

fn revert_key(key: &mut Key, versions: Versions<&Key>, moment: Moment) {
    // Every field is named, so that a new one has to be handled here.
    let Key {
        description,
        policy,
        consumers,
        enabled,
        deletion,
        has_lost_policy,
        tags,
        aliases,
        held,
        imports,
        grants,
        // It follows the key store.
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
    /// Reverts these fields together, if the write has changed any of them.
    macro_rules! revert_part {
        ($($field:ident),+) => {
            if $(versions.before.$field != versions.after.$field)||+ {
                $($field.clone_from(&versions.at(moment).$field);)+
            }
        };
    }
    revert_part!(description);
    revert_part!(enabled, deletion);
    revert_part!(policy, consumers, has_lost_policy);
    revert_part!(tags);
    revert_part!(aliases);
    revert_part!(held, imports);
    revert_part!(grants);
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
        let (before, after) = (before.cloned(), after.cloned());
        (id.clone(), Versions { before, after })
    })
}
