//! Predicates: what must hold of a key, in some regions or in all that have it.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::view::{KeyView, View};

pub(crate) const CONTRADICTORY: &str = "`absent` can be combined only with `key` and `in`";

/// A condition on a key. Every field that is set must match, in each of the regions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// The name, alias, ID or ARN of the key.
    pub key: String,
    /// The regions to check, all of which must have the key. Default: the region of an ARN, or else
    /// the regions that have the key, at least one.
    #[serde(default, rename = "in")]
    pub regions: Vec<String>,
    /// The key state, such as `Enabled` or `PendingImport`.
    #[serde(default)]
    pub key_state: Option<String>,
    /// The region of the primary key.
    #[serde(default)]
    pub primary: Option<String>,
    /// The number of the current key material.
    #[serde(default)]
    pub current_material: Option<u64>,
    /// The number of a key material that the region must list.
    #[serde(default)]
    pub material: Option<u64>,
    /// With `material`: its state, such as `PENDING_ROTATION`.
    #[serde(default)]
    pub material_state: Option<String>,
    /// With `material`: whether it is imported in the region.
    #[serde(default)]
    pub imported: Option<bool>,
    /// Whether the regions are in sync, with no rotation, replication or change of the primary
    /// region in progress.
    #[serde(default)]
    pub converged: Option<bool>,
    /// The key exists in none of the regions of `in`.
    #[serde(default)]
    pub absent: bool,
}

impl Condition {
    /// Of this key, in these regions: that it is there.
    pub(crate) fn of(key: &str, regions: &[String]) -> Condition {
        Condition {
            key: key.into(),
            regions: regions.to_vec(),
            ..Condition::default()
        }
    }

    /// Does it hold?
    pub fn holds(&self, view: &View) -> bool {
        let nowhere = BTreeMap::new();
        let everywhere = view.keys.get(&self.key).unwrap_or(&nowhere);
        let named = |region: &String| everywhere.get(region).filter(|it| !it.lacks_alias);
        if self.absent {
            return self.regions.iter().all(|it| named(it).is_none());
        }
        let here: Option<Vec<&KeyView>> = match self.regions.as_slice() {
            [] => Some(everywhere.values().collect()),
            some => some.iter().map(named).collect(),
        };
        let Some(here) = here.filter(|here| !here.is_empty()) else {
            return false;
        };
        // A new replica has to arrive before the regions are in sync.
        let mut members = here.iter().flat_map(|key| &key.members);
        let is_complete = !self.regions.is_empty() || members.all(|it| everywhere.contains_key(it));
        let converged = self
            .converged
            .is_none_or(|it| it == (is_complete && agree(&here)));
        converged && here.iter().all(|key| self.holds_of(key))
    }

    /// Whether it expects properties of a key that it also expects to be absent.
    pub(crate) fn is_contradictory(&self) -> bool {
        self.absent
            && *self
                != Condition {
                    absent: true,
                    ..Condition::of(&self.key, &self.regions)
                }
    }

    /// The values that it compares, in each of its regions or else in each of `all`.
    pub(crate) fn actual(&self, view: &View, all: &[String]) -> BTreeMap<String, String> {
        let everywhere = view.keys.get(&self.key);
        let mut regions: Vec<&String> = self.regions.iter().collect();
        if regions.is_empty() {
            regions.extend(
                all.iter()
                    .chain(everywhere.into_iter().flat_map(BTreeMap::keys)),
            );
        }
        let actual = |region: &String| {
            let key = everywhere.and_then(|it| it.get(region));
            (
                region.clone(),
                key.map_or_else(|| "no key".into(), |key| self.actual_of(key)),
            )
        };
        regions.into_iter().map(actual).collect()
    }

    fn actual_of(&self, key: &KeyView) -> String {
        if key.lacks_alias && !self.regions.is_empty() {
            return "no such alias".into();
        }
        let mut parts = vec![format!("key_state {}", key.key_state)];
        if self.primary.is_some() || self.converged.is_some() {
            parts.push(format!("primary {}", key.primary));
        }
        if self.current_material.is_some() {
            let has_current = key.materials.iter().any(|it| it.state == "CURRENT");
            parts.push(match (key.current, has_current) {
                (Some(number), _) => format!("current_material {number}"),
                (None, true) => "the current material has no number".into(),
                (None, false) => "no current material".into(),
            });
        }
        parts.extend(self.material.map(|number| match key.material(number) {
            Some(it) => format!(
                "material {number}, material_state {}, imported {}",
                it.state, it.imported
            ),
            None => format!("no material {number}"),
        }));
        if self.converged.is_some() {
            parts.push(format!("version {}.{}", key.version.0, key.version.1));
            parts.extend(key.rotating.then(|| "rotating".into()));
            parts.extend(key.moving.then(|| "changing its primary region".into()));
        }
        parts.join(", ")
    }

    fn holds_of(&self, key: &KeyView) -> bool {
        let is = |wanted: &Option<String>, found: &str| {
            wanted.as_ref().is_none_or(|wanted| wanted == found)
        };
        let material = self.material.is_none_or(|number| {
            key.material(number).is_some_and(|it| {
                let imported = self.imported.is_none_or(|wanted| wanted == it.imported);
                imported && is(&self.material_state, &it.state)
            })
        });
        let current = self.current_material;
        material
            && is(&self.key_state, &key.key_state)
            && is(&self.primary, &key.primary)
            && (current.is_none() || current == key.current)
    }

    /// For people: `orders in eu-west-1: key_state Enabled`.
    pub fn words(&self) -> String {
        let mut parts = Vec::new();
        let mut add = |name: &str, value: Option<String>| {
            parts.extend(value.map(|value| format!("{name} {value}")));
        };
        add("key_state", self.key_state.clone());
        add("primary", self.primary.clone());
        add(
            "current_material",
            self.current_material.map(|it| it.to_string()),
        );
        add("material", self.material.map(|it| it.to_string()));
        add("material_state", self.material_state.clone());
        add("imported", self.imported.map(|it| it.to_string()));
        add("converged", self.converged.map(|it| it.to_string()));
        add("absent", self.absent.then(|| "true".to_owned()));
        let place = match self.regions.as_slice() {
            [] => String::new(),
            regions => format!(" in {}", regions.join(" and ")),
        };
        match parts.is_empty() {
            true => format!("{} exists{place}", self.key),
            false => format!("{}{place}: {}", self.key, parts.join(", ")),
        }
    }
}

/// Do all regions see the same, and is nothing under way?
fn agree(here: &[&KeyView]) -> bool {
    let first = here[0];
    here.iter().all(|it| {
        let settled =
            !it.rotating && !it.moving && it.key_state != "Creating" && it.key_state != "Updating";
        settled
            && it.key_id == first.key_id
            && it.version == first.version
            && it.primary == first.primary
            && it.current == first.current
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::MaterialView;

    fn view(states: &[(&str, &str, bool)]) -> View {
        let key = |state: &str, imported| KeyView {
            key_state: state.into(),
            version: (1, 4),
            current: Some(1),
            materials: vec![MaterialView {
                number: Some(2),
                state: "PENDING_ROTATION".into(),
                imported,
            }],
            ..KeyView::default()
        };
        let regions = states
            .iter()
            .map(|(region, state, imported)| ((*region).to_owned(), key(state, *imported)));
        View {
            keys: BTreeMap::from([("orders".to_owned(), regions.collect())]),
            ..View::default()
        }
    }

    fn condition(text: &str) -> Condition {
        serde_json::from_str(text).unwrap()
    }

    #[test]
    fn a_named_region_must_have_the_key_and_others_need_not() {
        let view = view(&[("us-east-1", "Enabled", true)]);
        let somewhere = condition(r#"{"key": "orders", "key_state": "Enabled"}"#);
        assert!(somewhere.holds(&view));
        let there = condition(r#"{"key": "orders", "in": ["eu-west-1"]}"#);
        assert!(!there.holds(&view));
        let absent = condition(r#"{"key": "orders", "in": ["eu-west-1"], "absent": true}"#);
        assert!(absent.holds(&view));
        assert!(
            !somewhere.holds(&View::default()),
            "of no key, nothing holds"
        );
    }

    #[test]
    fn a_material_is_looked_at_in_every_region() {
        let imported = condition(r#"{"key": "orders", "material": 2, "imported": true}"#);
        let both = |one, other| view(&[("a", "Enabled", one), ("b", "Enabled", other)]);
        assert!(imported.holds(&both(true, true)));
        assert!(!imported.holds(&both(true, false)));
        let unknown = condition(r#"{"key": "orders", "material": 3}"#);
        assert!(!unknown.holds(&both(true, true)));
    }

    #[test]
    fn regions_have_converged_when_they_agree_and_nothing_is_under_way() {
        let converged = condition(r#"{"key": "orders", "converged": true}"#);
        let mut view = view(&[("a", "Enabled", true), ("b", "Enabled", false)]);
        assert!(converged.holds(&view));
        let key = view.keys.get_mut("orders").unwrap().get_mut("b").unwrap();
        key.version = (1, 3);
        assert!(!converged.holds(&view));
        assert!(condition(r#"{"key": "orders", "converged": false}"#).holds(&view));
    }
}
