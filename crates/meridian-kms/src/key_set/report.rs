//! What a replica tells the primary about itself, and what is told about it.

use meridian_crypto::MaterialId;
use serde::{Deserialize, Serialize};

use crate::arn::{KeyRef, RegionName};
use crate::key_set::key_state::KeyState;
use crate::key_set::version::Version;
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
