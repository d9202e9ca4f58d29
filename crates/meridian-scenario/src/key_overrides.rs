//! The properties that a multi-Region key has separately in each region.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::RegionName;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::key::{KeyDefinition, KeyGrant};
use crate::key_rules::policy_text;

/// Only in a seed file: the properties of a key in one region. Each replaces the key's field of the
/// same name, so `aliases: []` means no aliases there.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RegionOverrides {
    /// The key state. Default: the key's.
    pub state: Option<SeededState>,
    /// The description. Default: the key's.
    pub description: Option<String>,
    /// The key policy, as an object or a JSON string. Default: the key's.
    pub policy: Option<Value>,
    /// The tags. Default: the key's.
    pub tags: Option<BTreeMap<String, String>>,
    /// The aliases. Default: the key's.
    pub aliases: Option<Vec<String>>,
    /// The grants. Default: the key's in the primary region, and none in a replica.
    pub grants: Option<Vec<KeyGrant>>,
}

/// The key states that a seed file can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum SeededState {
    /// Usable, or `PendingImport` where current or older key material is missing.
    Enabled,
    /// As after DisableKey.
    Disabled,
    /// Deleted after 30 days. A primary key with replicas is `PendingReplicaDeletion`.
    PendingDeletion,
}

impl<Material> KeyDefinition<Material> {
    /// The key state in a region, if the file gives one.
    pub fn state_in(&self, region: &RegionName) -> Option<SeededState> {
        self.overrides
            .get(region)
            .and_then(|it| it.state)
            .or(self.state)
    }

    pub fn description_in(&self, region: &RegionName) -> &str {
        let own = self
            .overrides
            .get(region)
            .and_then(|it| it.description.as_ref());
        own.unwrap_or(&self.description)
    }

    /// The key policy in a region as text, if the file gives one.
    pub fn policy_in(&self, region: &RegionName) -> Option<String> {
        let own = self.overrides.get(region).and_then(|it| it.policy.as_ref());
        own.or(self.policy.as_ref()).map(policy_text)
    }

    pub fn tags_in(&self, region: &RegionName) -> &BTreeMap<String, String> {
        let own = self.overrides.get(region).and_then(|it| it.tags.as_ref());
        own.unwrap_or(&self.tags)
    }

    pub fn aliases_in(&self, region: &RegionName) -> &[String] {
        let own = self
            .overrides
            .get(region)
            .and_then(|it| it.aliases.as_ref());
        own.unwrap_or(&self.aliases)
    }

    pub fn grants_in(&self, region: &RegionName) -> &[KeyGrant] {
        match self.overrides.get(region).and_then(|it| it.grants.as_ref()) {
            Some(own) => own,
            None if *region == self.region => &self.grants,
            None => &[],
        }
    }

    /// The aliases of all regions, each once.
    pub fn all_aliases(&self) -> impl Iterator<Item = &String> {
        let mut seen = BTreeSet::new();
        let aliases = self.regions().flat_map(|it| self.aliases_in(it));
        aliases.filter(move |it| seen.insert(*it))
    }
}
