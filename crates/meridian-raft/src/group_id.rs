//! The ID of a Raft group, like etcd's cluster ID.

use std::fmt;
use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};

/// Tells a group from all others whose nodes may have the same IDs and addresses.
///
/// Nodes that start from existing data cannot draw a random ID together. They begin with only its
/// origin, and their first leader commits the nonce through the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupId {
    pub(crate) origin: u64,
    pub(crate) nonce: Option<NonZeroU64>,
}

impl GroupId {
    /// For a log from a release that had no IDs.
    pub(crate) const UPGRADED: GroupId = GroupId {
        origin: 0,
        nonce: None,
    };

    /// The complete ID of a new group.
    pub fn new(random: u64) -> GroupId {
        GroupId {
            origin: random.max(1),
            nonce: Some(NonZeroU64::MIN),
        }
    }

    /// For nodes that are restored one by one. The digest must cover their state and their members.
    pub fn restored(digest: u64) -> GroupId {
        GroupId {
            origin: digest.max(1),
            nonce: None,
        }
    }

    /// Whether it is from a restore, and the group has not completed it yet.
    pub(crate) fn is_newly_restored(self) -> bool {
        self.nonce.is_none() && self != GroupId::UPGRADED
    }

    /// Whether it comes from [`GroupId::new`].
    pub(crate) fn is_new(self) -> bool {
        self.nonce == Some(NonZeroU64::MIN)
    }

    pub(crate) fn matches(self, other: GroupId) -> bool {
        let nonces = self.nonce.zip(other.nonce);
        self.origin == other.origin && nonces.is_none_or(|(own, other)| own == other)
    }
}

impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nonce = self.nonce.map_or(0, NonZeroU64::get);
        write!(f, "{:016x}", self.origin ^ nonce)
    }
}
