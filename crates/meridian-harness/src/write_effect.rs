//! What a write has changed, from the region's state before and after it.

use std::collections::BTreeSet;

use meridian_kms::{Key, KeyRef, Region};
use meridian_scenario::test_fault::Item;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::key_facts::materials_that_expire_early;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WriteEffect {
    pub items: Vec<ItemChange>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ItemChange {
    pub item: Item,
    /// Identifies the item within its run.
    pub name: String,
    pub is_added: bool,
}

impl WriteEffect {
    /// Adds the effect of one attempt. `key` tells it from concurrent writes, where it is known.
    pub(crate) fn add(&mut self, before: &Region, after: &Region, key: Option<KeyRef>) {
        let here = after.name();
        let changed = after.difference(before).changed.into_iter();
        for new in changed.filter(|it| key.is_none_or(|key| it.key == key)) {
            let old = before.key(&new.key);
            let (had, has) = (old.map(|it| items(it)).unwrap_or_default(), items(new));
            self.items
                .extend(had.symmetric_difference(&has).map(|it| ItemChange {
                    item: it.0,
                    name: format!("{here} {} {}", new.key, it.1),
                    is_added: has.contains(it),
                }));
        }
    }
}

fn items(key: &Key) -> BTreeSet<(Item, String)> {
    let (mut items, shared) = (BTreeSet::new(), &key.shared);
    let mut add = |item, names: Vec<String>| items.extend(names.into_iter().map(|it| (item, it)));
    let flag = |is_set: bool| vec![String::new(); usize::from(is_set)];
    add(Item::Keys, flag(key.deletion.is_none()));
    add(
        Item::DisabledKeys,
        flag(key.deletion.is_none() && !key.enabled),
    );
    add(Item::Aliases, names(key.aliases.iter()));
    add(Item::Grants, names(key.grants.keys()));
    add(
        Item::Tags,
        names(key.tags.iter().map(|it| format!("{it:?}"))),
    );
    add(Item::Descriptions, vec![key.description.clone()]);
    let policy: Value =
        serde_json::from_str(key.policy.text().unwrap_or_default()).unwrap_or_default();
    add(
        Item::PolicyStatements,
        match &policy["Statement"] {
            Value::Array(statements) => names(statements.iter()),
            only => vec![only.to_string()],
        },
    );
    if shared.origin == meridian_kms::Origin::External {
        add(Item::KeyMaterials, names(key.held_ids().iter()));
        add(
            Item::MaterialsThatExpireEarly,
            materials_that_expire_early(key),
        );
    }
    add(Item::RotationSchedules, flag(shared.automatic.is_some()));
    add(Item::Rotations, names(0..shared.on_demand_rotations));
    add(Item::Replicas, names(0..shared.replicas.len()));
    items
}

fn names(all: impl Iterator<Item = impl ToString>) -> Vec<String> {
    all.map(|it| it.to_string()).collect()
}
