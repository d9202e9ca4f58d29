//! What a cluster begins with, as data: accounts with their principals, and keys
//! with their material, replicas, aliases and policies.
//!
//! [`read`] turns a file, YAML or JSON, into a [`Seed`] that is right in itself;
//! [`Seed::directory`] gives those who can authenticate, and [`Seed::accounts`] what IAM begins
//! with. Putting the keys into
//! regions is the node's.
//!
//! A seed holds secrets: nothing that has one can be printed or written, and all
//! of it is wiped on drop.

mod account;
mod accounts;
mod check;
mod directory;
mod expiry;
pub mod import;
mod key;
mod material_check;
mod oidc_provider;
mod reading;
pub mod schema;
mod secret_text;
mod snapshots;
pub mod steps;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{AccountId, KeyId};
use schemars::JsonSchema;
use serde::Deserialize;

pub use account::{AccessKeyText, Account, Organization, Role, RoleSession, Root, User};
pub use expiry::Expiry;
pub use key::{SeededKey, SeededMaterial, SeededMaterialState, derived_key_id};
pub use oidc_provider::OidcProvider;
pub use reading::{SeedError, read, read_document};
pub use secret_text::SecretText;

/// The first version of the format.
pub const VERSION: u32 = 1;

/// A seed file: the accounts, principals and keys that a cluster starts with.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Seed {
    /// The format version: 4, or 1 for a file without the fields that version 4 added.
    pub version: u32,
    /// Whether requests must be authenticated.
    #[serde(default)]
    #[schemars(extend("default" = "open"))]
    pub authorization: Authorization,
    /// AWS accounts with their users and roles.
    #[serde(default)]
    pub accounts: Vec<Account>,
    /// The IDs of the simulated CloudHSM clusters that custom key stores can use.
    #[serde(default)]
    pub cloud_hsm_clusters: BTreeSet<String>,
    /// KMS keys.
    #[serde(default)]
    pub keys: Vec<SeededKey>,
    /// The default account of the cluster that the file was read for.
    #[serde(skip)]
    pub default_account: AccountId,
}

impl Seed {
    /// The ID of each key by the environment variables of its name and aliases. A variable that
    /// several keys would set names the last.
    pub fn key_variables(&self) -> BTreeMap<String, KeyId> {
        let aliases = self.names_and_aliases();
        aliases
            .map(|(alias, id)| (crate::key_variable(alias), id))
            .collect()
    }

    fn names_and_aliases(&self) -> impl Iterator<Item = (&String, KeyId)> {
        let keys = self.keys.iter();
        keys.flat_map(|key| {
            key.name
                .iter()
                .chain(key.all_aliases())
                .map(|name| (name, key.id()))
        })
    }
}

/// How requests are authenticated and authorized.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Authorization {
    /// Any signature is accepted, and the caller is an administrator of its account. Key policies
    /// and grants still apply.
    #[default]
    Open,
    /// Signatures are verified. Key policies, grants and identity policies apply.
    Enforced,
}
