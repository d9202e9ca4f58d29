//! What a replica tells the primary about itself, and what is told about it.

use meridian_crypto::MaterialId;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::arn::{KeyRef, RegionName};
use crate::key_set::key_state::KeyState;
use crate::key_set::version::Version;
use crate::time::Timestamp;
use crate::vec_map::{VecMap, VecSet};

/// What the caller of ReplicateKey chose for the replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaAttributes {
    pub description: String,
    /// Key policy; absent for the default one.
    pub policy: Option<String>,
    pub tags: VecMap<String, String>,
}

/// What a replica tells the primary about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaReport {
    pub key: KeyRef,
    /// The author.
    pub region: RegionName,
    /// The membership it speaks for.
    pub joined: Version,
    /// Orders the author's reports about this key.
    pub sequence: u64,
    /// The shared properties it has applied.
    pub applied: Version,
    /// The materials whose bytes it holds.
    pub held: VecSet<MaterialId>,
    /// Its key state.
    pub state: ReportedState,
    /// Its latest import of each material that is not permanent.
    #[serde(default, skip_serializing_if = "VecMap::is_empty")]
    pub imports: VecMap<MaterialId, ImportId>,
    /// When it lost the pending material, without clock advances.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_at: Option<Timestamp>,
    /// Its key policy, unless a restore has lost that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<PolicyDigest>,
    /// In the last report of a deleted key: the region that was its primary then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary: Option<RegionName>,
    /// Regions that have the key, but that the primary does not list.
    #[serde(default, skip_serializing_if = "VecMap::is_empty")]
    pub unlisted_replicas: VecMap<RegionName, Version>,
}

impl ReplicaReport {
    pub(crate) fn has_v5_fields(&self) -> bool {
        !self.imports.is_empty()
            || self.lost_at.is_some()
            || self.policy.is_some()
            || self.primary.is_some()
            || !self.unlisted_replicas.is_empty()
    }
}

/// Identifies one import of pending material into a replica key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ImportId {
    pub region: RegionName,
    /// The sequence of the first report that has it.
    pub sequence: u64,
}

/// Tells whether two regions have the same key policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyDigest(u64);

impl PolicyDigest {
    /// The digest of a policy's text, or of the default policy.
    pub(crate) fn of(text: Option<&str>) -> PolicyDigest {
        PolicyDigest(text.map_or(0, |text| {
            let digest = Sha256::digest(text);
            u64::from_be_bytes(*digest.first_chunk().expect("SHA-256 has 32 bytes"))
        }))
    }
}

/// A replica's key state as the primary knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReportedState {
    /// The key exists.
    Here(KeyState),
    /// It has been deleted.
    Gone,
}

/// What remains of a multi-Region key after its deletion, so that a late fact
/// does not bring it back. A few dozen bytes, kept for good.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gone {
    /// The membership that ended; a later one makes a new key.
    pub joined: Version,
    /// Its last report.
    pub report: ReplicaReport,
}
