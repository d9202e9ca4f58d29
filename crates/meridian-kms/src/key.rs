//! One KMS key in one region: its own properties, the bytes it holds, and its
//! copy of what the set shares.

mod alias;
mod grant;
pub mod grant_operation;
mod key_policy;
pub mod metadata;
mod pending_imports;
mod policy_recovery;
mod rotation;
pub mod tag;

use std::collections::BTreeSet;
use std::sync::LazyLock;

use meridian_crypto::{MaterialId, Sealed};
use serde::{Deserialize, Serialize};

use crate::arn::{AccountId, AliasName, KeyRef, RegionName};
use crate::key_set::{
    Held, KeyState, ReplicaAttributes, ReplicaReport, ReportedState, SharedProperties, Version,
};
use crate::key_store::Custody;
use crate::planted::{Bug, is_planted};
use crate::time::{DAY_MS, Timestamp};
use crate::vec_map::{VecMap, VecSet};

pub use alias::{ALIASES_PER_KEY_MAX, Alias};
pub use grant::{Constraints, GRANTS_PER_KEY_MAX, Grant, GrantId, Party};
pub use grant_operation::GrantOperation;
pub use key_policy::KeyPolicy;
pub use pending_imports::PendingImport;

/// A deletion that has been scheduled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Deletion {
    /// The key goes at this time.
    At(Timestamp),
    /// The window begins when the last replica is gone.
    AfterReplicas {
        /// 7 to 30.
        window_days: i32,
    },
}

/// The part that a region plays in the set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// Authors the shared properties; also a single-Region key.
    Primary {
        /// The newest report of each replica.
        reports: VecMap<RegionName, ReplicaReport>,
        /// What replicas that have not reported yet start with.
        joining: VecMap<RegionName, ReplicaAttributes>,
        /// The old primary, until it has confirmed that it is a replica.
        taking_over_from: Option<RegionName>,
    },
    /// Follows the primary's shared properties.
    Replica {
        /// The version at which this region joined the set.
        joined: Version,
    },
}

/// One KMS key. Every node keeps all keys in memory, so the large parts that few keys have are boxed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// Account and key ID.
    pub key: KeyRef,
    /// When it was created in this region.
    pub created: Timestamp,
    /// The user's description.
    pub description: String,
    /// The key policy's text; absent for the default one. Stored beside the rest.
    #[serde(skip)]
    pub policy: KeyPolicy,
    /// The AWS service that the key is managed for, if it is an AWS managed key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub managed_for: Option<Box<str>>,
    /// Tags in this region.
    pub tags: VecMap<String, String>,
    /// The last word of EnableKey and DisableKey.
    pub enabled: bool,
    /// The scheduled deletion, if any.
    pub deletion: Option<Deletion>,
    /// The bytes that are here, or were until they expired.
    pub held: VecMap<MaterialId, Held>,
    /// Aliases in this region that point here.
    pub aliases: VecSet<AliasName>,
    /// Who else may use the key in this region.
    #[serde(default, skip_serializing_if = "imbl::OrdMap::is_empty")]
    pub grants: imbl::OrdMap<GrantId, Grant>,
    /// The accounts that the key is shared with in this region through AWS RAM.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub consumers: BTreeSet<AccountId>,
    /// What the set shares, as known here.
    pub shared: SharedProperties,
    /// This region's part.
    pub role: Role,
    /// The last report made here, so that the next one has a greater sequence.
    pub report: Option<Box<ReplicaReport>>,
    /// The custom key store that holds the bytes, if one does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub custody: Option<Box<Custody>>,
    /// When a replica that takes its time leaves Creating.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creating_until: Option<Timestamp>,
    /// At a replica: the latest import of each material that is not permanent.
    #[serde(default, skip_serializing_if = "VecMap::is_empty")]
    pub imports: VecMap<MaterialId, PendingImport>,
    /// The key was recreated after a restore, without its key policy. No import enables it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_policy: bool,
    /// After a restore: regions that have the key, although the primary may not list them.
    #[serde(default, skip_serializing_if = "VecMap::is_empty")]
    pub unlisted_replicas: VecMap<RegionName, Version>,
}

impl Role {
    /// That of a primary who has heard of nobody.
    pub(crate) fn primary() -> Role {
        Role::Primary {
            reports: VecMap::new(),
            joining: VecMap::new(),
            taking_over_from: None,
        }
    }
}

impl Key {
    /// True for a replica, and for a primary that is handing its role over.
    pub(crate) fn acts_as_replica(&self) -> bool {
        matches!(self.role, Role::Replica { .. }) || self.shared.hand_over.is_some()
    }

    /// A new primary or single-Region key.
    pub fn new(key: KeyRef, created: Timestamp, shared: SharedProperties) -> Key {
        Key {
            key,
            created,
            description: String::new(),
            policy: KeyPolicy::default(),
            managed_for: None,
            tags: VecMap::new(),
            enabled: true,
            deletion: None,
            held: VecMap::new(),
            aliases: VecSet::new(),
            grants: imbl::OrdMap::new(),
            consumers: BTreeSet::new(),
            shared,
            role: Role::primary(),
            report: None,
            custody: None,
            creating_until: None,
            imports: VecMap::new(),
            has_lost_policy: false,
            unlisted_replicas: VecMap::new(),
        }
    }

    /// True for the author of the shared properties who may change them: the
    /// primary, and a single-Region key; not while the role is handed over.
    pub fn is_primary(&self) -> bool {
        matches!(self.role, Role::Primary { .. }) && self.shared.hand_over.is_none()
    }

    /// True for the key of a primary region that was put back: until it knows what the others hold,
    /// its role is on its way back to it.
    pub(crate) fn has_given_up(&self) -> bool {
        let hand_over = self.shared.hand_over.as_ref();
        let returns = hand_over.is_some_and(|over| over.to == self.shared.primary);
        returns && matches!(self.role, Role::Primary { .. })
    }

    /// What a replica of this key starts with if nobody chooses anything else.
    pub(crate) fn attributes(&self) -> ReplicaAttributes {
        ReplicaAttributes {
            description: self.description.clone(),
            policy: self.policy.text().map(ToOwned::to_owned),
            tags: self.tags.clone(),
        }
    }

    /// The replicas' reports, at the primary.
    pub fn reports(&self) -> &VecMap<RegionName, ReplicaReport> {
        static NONE: LazyLock<VecMap<RegionName, ReplicaReport>> = LazyLock::new(VecMap::new);
        match &self.role {
            Role::Primary { reports, .. } => reports,
            Role::Replica { .. } => &NONE,
        }
    }

    /// What is left of its waiting period, rounded to days, if its deletion is scheduled.
    pub fn days_until_deletion(&self, now: Timestamp) -> Option<i64> {
        Some(match self.deletion? {
            Deletion::At(at) => (at.0 - now.0 + DAY_MS / 2) / DAY_MS,
            Deletion::AfterReplicas { window_days } => window_days.into(),
        })
    }

    /// The key state, seen from `here`.
    pub fn state(&self, here: &RegionName) -> KeyState {
        match self.deletion {
            Some(Deletion::At(_)) => return KeyState::PendingDeletion,
            Some(Deletion::AfterReplicas { .. }) => return KeyState::PendingReplicaDeletion,
            None => {}
        }
        if self.custody.as_ref().is_some_and(|it| !it.connected) {
            KeyState::Unavailable
        } else if self.is_creating(here) {
            KeyState::Creating
        } else if self.changes_role_with().is_some() {
            KeyState::Updating
        } else {
            self.state_by_material()
        }
    }

    /// The key state as material and the user's switch have it, without what
    /// lies over it.
    pub fn state_by_material(&self) -> KeyState {
        if self.shared.current().is_none()
            || self
                .shared
                .permanent()
                .any(|material| self.sealed(&material.id).is_none())
        {
            KeyState::PendingImport
        } else if self.enabled {
            KeyState::Enabled
        } else {
            KeyState::Disabled
        }
    }

    /// A replica takes its time if a fault says so. One that joined while a rotation was under way
    /// takes no part in it, and starts once it is over.
    fn is_creating(&self, here: &RegionName) -> bool {
        // fidelity: assumed, a replica that is added during a rotation waits for its end.
        let joined_late = |joined: &Version| {
            let rotation = self.shared.rotation.as_ref();
            rotation.is_some_and(|rotation| rotation.members.get(here) != Some(joined))
        };
        match &self.role {
            Role::Primary { .. } => false,
            Role::Replica { .. } if self.creating_until.is_some() => true,
            Role::Replica { joined } => joined_late(joined) || is_planted(Bug::StaysCreating),
        }
    }

    /// The region that the primary role is on its way to, or from.
    pub(crate) fn changes_role_with(&self) -> Option<&RegionName> {
        match &self.role {
            Role::Primary {
                taking_over_from, ..
            } => {
                let successor = self.shared.hand_over.as_ref().map(|it| &it.to);
                successor.or(taking_over_from.as_ref())
            }
            Role::Replica { .. } => None,
        }
    }

    /// The sealed bytes of a material, if they are here and have not expired.
    pub fn sealed(&self, id: &MaterialId) -> Option<&Sealed> {
        self.held.get(id).and_then(|held| held.sealed.as_ref())
    }

    /// The materials whose bytes are here.
    pub fn held_ids(&self) -> VecSet<MaterialId> {
        let usable = self.held.iter().filter(|(_, held)| held.sealed.is_some());
        usable.map(|(id, _)| *id).collect()
    }

    /// Forgets the bytes of materials that the set no longer has.
    pub fn drop_unregistered(&mut self) {
        let shared = &self.shared;
        self.held.retain(|id, _| shared.material(id).is_some());
    }

    /// What this region would report now, with the sequence of its last
    /// report: a difference to that report is due to the primary.
    pub fn report_now(&self, here: &RegionName, joined: Version) -> ReplicaReport {
        let mut unlisted = self.unlisted_replicas.clone();
        unlisted.retain(|it, _| !self.shared.is_in(it));
        ReplicaReport {
            key: self.key,
            region: here.clone(),
            joined,
            sequence: self.report.as_ref().map_or(0, |report| report.sequence),
            applied: self.shared.version,
            held: self.held_ids(),
            state: ReportedState::Here(self.state(here)),
            imports: self.import_ids(),
            lost_at: None,
            policy: None,
            primary: None,
            unlisted_replicas: unlisted,
        }
    }

    /// When time alone changes this key: the end of its deletion window, of a
    /// material's life, or of its creation.
    pub fn deadline(&self) -> Option<Timestamp> {
        let deletion = match self.deletion {
            Some(Deletion::At(at)) => Some(at),
            Some(Deletion::AfterReplicas { .. }) | None => None,
        };
        let unlisted = self.imports.values().flat_map(|it| &it.unlisted);
        let expiry = self
            .held
            .values()
            .chain(unlisted)
            .filter(|held| held.sealed.is_some());
        deletion
            .into_iter()
            .chain(self.creating_until)
            .chain(expiry.filter_map(|held| held.expires))
            .min()
    }

    pub(crate) fn has_v5_fields(&self) -> bool {
        let mut reports = self.reports().values().chain(self.report.as_deref());
        self.shared.has_v5_fields()
            || !self.imports.is_empty()
            || self.has_lost_policy
            || !self.unlisted_replicas.is_empty()
            || reports.any(ReplicaReport::has_v5_fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::TestRegion;
    use crate::key_set::RegisteredMaterial;

    #[test]
    fn a_new_key_and_its_material_take_less_than_700_bytes() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        let key = us.region.key(&us.reference(&key)).unwrap();
        let registered = key.shared.materials.capacity() * size_of::<RegisteredMaterial>();
        let held = key.held.len() * size_of::<(MaterialId, Held)>();
        let bytes = size_of::<Key>() + registered + held;
        assert!(bytes < 700, "{bytes}: box what few keys have");
    }
}
