//! What a write has changed, from the region's state before and after it.

use std::collections::BTreeSet;

use meridian_chaos::Part;
use meridian_kms::{Key, KeyRef, Region, RegionName};
use meridian_scenario::test_fault::Item;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::key_facts::materials_that_expire_early;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct WriteEffect {
    /// The parts of its region that a stale read could miss.
    #[serde(with = "parts_by_name")]
    pub parts: BTreeSet<Part>,
    /// The regions that get a replication message because of it.
    pub sent_to: BTreeSet<RegionName>,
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
            match old {
                Some(old) => self.add_parts(old, new, here),
                None => drop(self.parts.insert(Part::Whole)),
            }
            let (had, has) = (old.map(|it| items(it)).unwrap_or_default(), items(new));
            self.items
                .extend(had.symmetric_difference(&has).map(|it| ItemChange {
                    item: it.0,
                    name: format!("{here} {} {}", new.key, it.1),
                    is_added: has.contains(it),
                }));
        }
    }

    fn add_parts(&mut self, old: &Key, new: &Key, here: &RegionName) {
        let parts = [
            (Part::Whole, old.description != new.description),
            (
                Part::KeyState,
                (old.enabled, old.deletion) != (new.enabled, new.deletion),
            ),
            (Part::Alias, old.aliases != new.aliases),
            (Part::Tag, old.tags != new.tags),
            (Part::Policy, old.policy != new.policy),
            (Part::Grants, old.grants != new.grants),
            (Part::Materials, old.held != new.held),
            (Part::SharedProperties, old.shared != new.shared),
        ];
        self.parts
            .extend(parts.iter().filter(|it| it.1).map(|it| it.0));
        let shared = &new.shared;
        if old.is_primary() && old.shared != *shared {
            self.sent_to
                .extend(shared.replicas.keys().chain([&shared.primary]).cloned());
        } else if old.report != new.report {
            self.sent_to.insert(shared.primary.clone());
        }
        self.sent_to.remove(here);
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

mod parts_by_name {
    use meridian_scenario::test_fault::StalePart;
    use serde::{Deserialize as _, Deserializer, Serializer};

    use super::{BTreeSet, Part};

    pub fn serialize<S: Serializer>(parts: &BTreeSet<Part>, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(parts.iter().copied().map(StalePart))
    }

    pub fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<BTreeSet<Part>, D::Error> {
        Ok(Vec::<StalePart>::deserialize(from)?
            .into_iter()
            .map(|it| it.0)
            .collect())
    }
}
