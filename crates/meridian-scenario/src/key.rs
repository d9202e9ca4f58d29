//! How scenarios and seed files describe a key.

use std::collections::{BTreeMap, BTreeSet};

use meridian_iam::PolicyDocument;
use meridian_kms::{AccountId, KeyId, RegionName};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::key_overrides::{RegionOverrides, SeededState};
use crate::key_rules::{check_account, policy_text};
use crate::origin::Origin;

/// A key of a scenario. Its key materials are numbers, so it holds no secret.
pub type InitialKey = KeyDefinition<u64>;

/// A KMS key and its replica keys. Scenarios and seed files have the same fields.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, bound = "Material: Deserialize<'de>")]
#[schemars(rename = "Key", bound = "Material: JsonSchema")]
pub struct KeyDefinition<Material> {
    /// The name that steps use for the key. It must be unique, and cannot contain `@` or `/`.
    /// Required unless the key has an `id`.
    #[serde(default)]
    pub name: Option<String>,
    /// Only in a seed file: the key ID, which is a UUID, or `mrk-` and 32 hex digits for a
    /// multi-Region key. Default: derived from `name`.
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    pub id: Option<KeyId>,
    /// The 12-digit ID of the account that owns the key, in quotes. Default: the default account.
    #[serde(default)]
    #[schemars(regex(pattern = r"^\d{12}$"))]
    pub account: Option<String>,
    /// The region of the key. For a multi-Region key, the region of the primary key.
    #[schemars(with = "String")]
    pub region: RegionName,
    /// The regions of the replica keys. Requires a multi-Region key.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub replicas: Vec<RegionName>,
    /// Whether it is a multi-Region key. Default: `true`, unless `id` is a UUID.
    #[serde(default)]
    pub multi_region: Option<bool>,
    /// The `KeySpec`. Default: `SYMMETRIC_DEFAULT`.
    #[serde(default)]
    pub spec: Option<String>,
    /// The `KeyUsage`, which must suit `spec`. Default: `ENCRYPT_DECRYPT`.
    #[serde(default)]
    pub usage: Option<String>,
    /// The source of the key material. Default: `AWS_KMS`.
    #[serde(default)]
    pub origin: Origin,
    /// The description, in each of the key's regions.
    #[serde(default)]
    pub description: String,
    /// The tags, in each of the key's regions.
    #[serde(default)]
    pub tags: BTreeMap<String, String>,
    /// The key policy in each of the key's regions, as an object or a JSON string. Default: the
    /// default key policy of AWS.
    #[serde(default)]
    pub policy: Option<Value>,
    /// Aliases to create in each of the key's regions. Each starts with `alias/`.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// The key materials, oldest first. An `AWS_KMS` key without any gets generated key material.
    #[serde(default)]
    pub materials: Vec<Material>,
    /// The materials that an `AWS_KMS` key is rotated to, one after the other. Only a converted
    /// seed of another emulator has any.
    #[serde(skip)]
    pub rotated_to: Vec<Material>,
    /// Whether automatic rotation is enabled; likewise.
    #[serde(skip)]
    pub rotates_automatically: bool,
    /// Grants on the key. For a multi-Region key, on the primary key only.
    #[serde(default)]
    pub grants: Vec<KeyGrant>,
    /// Only in a seed file: the IDs of the accounts that the key is shared with through AWS RAM, in
    /// each of its regions. Put each ID in quotes.
    #[serde(default)]
    #[schemars(inner(regex(pattern = r"^\d{12}$")))]
    pub shared_with: Vec<String>,
    /// Only in a seed file: the key state in each of the key's regions. Default: `Enabled`.
    #[serde(default)]
    pub state: Option<SeededState>,
    /// Only in a seed file: enables automatic rotation of a symmetric `AWS_KMS` key, with a period
    /// of 90 to 2560 days. The first period starts with the cluster.
    #[serde(default)]
    pub rotation_period_days: Option<i32>,
    /// Only in a seed file: what is different in a region, by its name.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, RegionOverrides>")]
    pub overrides: BTreeMap<RegionName, RegionOverrides>,
}

/// A grant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyGrant {
    /// The grant name. Default: none.
    #[serde(default)]
    pub name: String,
    /// The ARN of the grantee principal. Default: required without `grantee_service`.
    #[serde(default)]
    pub grantee: String,
    /// The `GranteeServicePrincipal`. It requires `source_arn` and a retiring principal.
    #[serde(default)]
    pub grantee_service: Option<String>,
    /// The `RetiringServicePrincipal`, instead of `retiring`.
    #[serde(default)]
    pub retiring_service: Option<String>,
    /// The `SourceArn` constraint: the resource on whose behalf a service must call.
    #[serde(default)]
    pub source_arn: Option<String>,
    /// The ARN of the retiring principal.
    #[serde(default)]
    pub retiring: Option<String>,
    /// The operations that the grant allows, such as `Encrypt`.
    pub operations: Vec<String>,
    /// The `EncryptionContextSubset` constraint: the encryption context must include these pairs.
    #[serde(default)]
    pub context_subset: BTreeMap<String, String>,
    /// The `EncryptionContextEquals` constraint: the encryption context must be exactly these
    /// pairs.
    #[serde(default)]
    pub context_equals: BTreeMap<String, String>,
}

impl KeyGrant {
    /// The principal or the service that gets the grant.
    pub fn grantee(&self) -> &str {
        self.grantee_service.as_deref().unwrap_or(&self.grantee)
    }

    /// Whether it has a field that version 1 of the seed format lacks.
    pub fn has_service_fields(&self) -> bool {
        self.grantee_service.is_some()
            || self.retiring_service.is_some()
            || self.source_arn.is_some()
    }

    pub(crate) fn mistake(&self) -> Option<&'static str> {
        let can_be_retired = self.retiring.is_some() || self.retiring_service.is_some();
        if self.grantee.is_empty() == self.grantee_service.is_none() {
            Some("a grant needs either `grantee` or `grantee_service`")
        } else if self.retiring.is_some() && self.retiring_service.is_some() {
            Some("a grant cannot have both `retiring` and `retiring_service`")
        } else if self.grantee_service.is_some() && !(can_be_retired && self.source_arn.is_some()) {
            Some("`grantee_service` requires `source_arn`, and `retiring` or `retiring_service`")
        } else {
            None
        }
    }
}

impl<Material> KeyDefinition<Material> {
    /// Every region of the key, the primary's first.
    pub fn regions(&self) -> impl Iterator<Item = &RegionName> {
        std::iter::once(&self.region).chain(&self.replicas)
    }

    pub fn is_multi_region(&self) -> bool {
        let by_id = self.id.map(|id| id.to_string().starts_with("mrk-"));
        by_id.or(self.multi_region).unwrap_or(true)
    }

    pub fn spec(&self) -> &str {
        self.spec.as_deref().unwrap_or("SYMMETRIC_DEFAULT")
    }

    pub fn usage(&self) -> &str {
        self.usage.as_deref().unwrap_or("ENCRYPT_DECRYPT")
    }

    pub fn is_external(&self) -> bool {
        self.origin == Origin::External
    }

    pub(crate) fn owner(&self) -> Option<AccountId> {
        self.account.as_ref()?.parse().ok()
    }

    /// The accounts that it is shared with; nothing if one is none.
    pub fn consumers(&self) -> Option<BTreeSet<AccountId>> {
        let consumers = self.shared_with.iter();
        consumers.map(|account| account.parse().ok()).collect()
    }

    /// The key policy as text, if the file has one.
    pub fn policy_text(&self) -> Option<String> {
        self.policy.as_ref().map(policy_text)
    }

    /// What is wrong in either kind of file, each with its field.
    pub(crate) fn mistakes(&self) -> Vec<(&'static str, String)> {
        let mut found = Vec::new();
        match (&self.name, self.id) {
            (None, None) => found.push((
                "name",
                "a key needs a `name`, or in a seed file an `id`".into(),
            )),
            (Some(name), _) if name.contains(['@', '/']) => {
                found.push(("name", format!("key name {name:?} cannot contain @ or /")));
            }
            _ => {}
        }
        let owner = self.account.iter().map(|it| ("account", it));
        for (field, account) in owner.chain(self.shared_with.iter().map(|it| ("shared_with", it))) {
            found.extend(check_account(account).err().map(|what| (field, what)));
        }
        if self
            .multi_region
            .is_some_and(|it| it != self.is_multi_region())
        {
            let what = "`multi_region` must be true exactly if `id` starts with mrk-";
            found.push(("multi_region", what.into()));
        }
        if !self.replicas.is_empty() && !self.is_multi_region() {
            found.push(match self.id {
                Some(_) => (
                    "id",
                    "the ID of a key with replicas must start with mrk-".into(),
                ),
                None => (
                    "multi_region",
                    "`replicas` requires `multi_region: true`".into(),
                ),
            });
        }
        let mut regions = BTreeSet::new();
        if let Some(region) = self.regions().find(|it| !regions.insert(*it)) {
            let what = format!("a region is listed twice in `region` and `replicas`: {region}");
            found.push(("replicas", what));
        }
        if let Some(Err(error)) = self.policy_text().map(|it| PolicyDocument::parse(&it)) {
            found.push(("policy", error.to_string()));
        }
        let grants = self.grants.iter().filter_map(KeyGrant::mistake);
        found.extend(grants.map(|what| ("grants", what.into())));
        found
    }
}

impl InitialKey {
    /// Every key of a valid scenario has a name.
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default()
    }
}
