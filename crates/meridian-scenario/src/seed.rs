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
mod key;
mod reading;
pub mod schema;
mod secret_text;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;

pub use account::{AccessKeyText, Account, Role, RoleSession, Root, User};
pub use key::{SeededGrant, SeededKey, SeededMaterial};
pub use reading::{SeedError, read};
pub use secret_text::SecretText;

/// The version of the format.
pub const VERSION: u32 = 1;

/// What a cluster begins with.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Seed {
    /// The version of the format: 1.
    pub version: u32,
    /// Whether callers have to prove who they are, and policies decide.
    #[serde(default)]
    pub authorization: Authorization,
    /// Accounts and their principals.
    #[serde(default)]
    pub accounts: Vec<Account>,
    /// IDs of the CloudHSM clusters that exist, for custom key stores.
    #[serde(default)]
    pub cloud_hsm_clusters: BTreeSet<String>,
    /// Keys.
    #[serde(default)]
    pub keys: Vec<SeededKey>,
}

/// Who may do what.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Authorization {
    /// Any signature does. Key policies and grants decide, and everybody is an administrator of the
    /// account.
    #[default]
    Open,
    /// Signatures are verified; key policies, grants and identity policies
    /// decide.
    Enforced,
}
