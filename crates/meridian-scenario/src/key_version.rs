//! Before version 4, scenarios and seed files each had only some of the fields of a key.

use meridian_input::document::{Error, Node};

/// The version in which scenarios and seed files have the same keys.
pub const VERSION_WITH_SHARED_KEYS: u32 = 4;

/// How the keys of an earlier version differ.
pub(crate) struct EarlierFields {
    unknown: &'static [&'static str],
    required: &'static [&'static str],
}

pub(crate) const SCENARIO_FIELDS: EarlierFields = EarlierFields {
    unknown: &["account", "description", "tags", "policy", "grants"],
    required: &["origin"],
};

pub(crate) const SEED_FIELDS: EarlierFields = EarlierFields {
    unknown: &[
        "name",
        "multi_region",
        "state",
        "rotation_period_days",
        "overrides",
    ],
    required: &["id", "account"],
};

impl EarlierFields {
    /// One error for each key that a file of this version cannot have.
    pub(crate) fn mistakes(&self, root: &Node, version: u32) -> impl Iterator<Item = Error> {
        let keys = root
            .get("keys")
            .filter(|_| version < VERSION_WITH_SHARED_KEYS);
        keys.into_iter().flat_map(Node::items).filter_map(|key| {
            let version = VERSION_WITH_SHARED_KEYS;
            if let Some(field) = self.unknown.iter().find(|it| key.get(it).is_some()) {
                return Some(key.error_at(
                    &[field],
                    format!("a key with `{field}` needs version {version}"),
                ));
            }
            let field = self
                .required
                .iter()
                .find(|it| key.get(it).is_none_or(Node::is_null))?;
            let what = format!("missing field `{field}`; a key without it needs version {version}");
            Some(Error::at(key.position, what))
        })
    }
}
