//! What is known of the holder of a credential that IAM or STS has made.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// What a credential of IAM or STS says about its holder besides the name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Issued {
    /// The unique ID: of a user, or of a role with the name of the session.
    pub id: String,
    /// The role, for a session of one.
    pub role_arn: Option<String>,
    /// Whoever asked for the session may do everything, and so may its holder.
    pub is_administrator: bool,
    /// Session policies: their texts, or the ARNs of AWS managed ones.
    pub policies: Vec<String>,
    /// Session tags.
    pub tags: BTreeMap<String, String>,
    /// The keys, in lower case, of the session tags that a role chain passes on.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub transitive_tag_keys: BTreeSet<String>,
    /// `aws:SourceIdentity`. A role chain passes it on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_identity: Option<String>,
    /// When STS issued the credential; nothing for a long-term access key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issued_at: Option<Timestamp>,
    /// The condition keys, in lower case, that a web identity token has provided.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub web_identity: BTreeMap<String, Vec<String>>,
    /// Whether the holder has all cluster permissions, as a test run has on its own clusters.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub owns_cluster: bool,
    /// The long-term access key that IAM has created. Only the process that has authenticated the
    /// request knows it.
    #[serde(skip)]
    pub access_key_id: Option<String>,
}
