//! The entries of a region's log, and what each of them does. Carrying one out needs no
//! secret, no randomness and no clock, so it is the same on every node.

mod planted;

use std::collections::BTreeSet;

use meridian_crypto::MaterialId;
use serde::{Deserialize, Serialize};

use crate::access::resource_share;
use crate::arn::{AccountId, KeyRef, RegionName};
use crate::encoding::{self, FormatError};
use crate::error::KmsError;
use crate::identity::Account;
use crate::ops::{self, RequestChange};
use crate::planning::managed_key;
use crate::region::{
    LastChange, Region, SeedStep, Standing, Use, automatic_rotation, rotation_end,
};
use crate::replication::fact::Fact;
use crate::request::Response;
use crate::rules::Rules;
use crate::time::Timestamp;

/// One agreed step: a change and the leader's clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The leader's clock when it proposed this.
    pub at: Timestamp,
    /// How much of that time the cluster has skipped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub skipped_ms: Option<i64>,
    /// A number that no other leader of the region has: not before it, and not in another history
    /// that went on from the same backup.
    #[serde(default)]
    pub leader: u32,
    pub change: Change,
    /// Stored as the entry's format version.
    #[serde(skip)]
    pub rules: Rules,
}

/// How a committed entry is answered.
#[derive(Clone)]
#[allow(
    clippy::large_enum_variant,
    reason = "lives for one call; a box would only cost every answer an allocation"
)]
pub enum CommitResult {
    /// To a client's request.
    Answered(Result<Response, KmsError>),
    /// To a change that no client asked for.
    Done,
}

/// What an entry of the log does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A client's request.
    Request(RequestChange),
    /// Facts that a peer region has pushed.
    Facts {
        /// The peer.
        from: RegionName,
        /// What it says of itself.
        #[serde(default)]
        standing: Standing,
        /// With material sealed under this region's root key.
        facts: Vec<Fact>,
        /// How long a replica that they bring stays Creating, in milliseconds, if a fault says so.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        creating_ms: Option<u64>,
    },
    /// A peer has committed what was due to it at these positions.
    FeedAcknowledged {
        peer: RegionName,
        /// Feed positions.
        positions: Vec<u64>,
        /// What it says of itself.
        #[serde(default)]
        standing: Standing,
    },
    /// Time has passed.
    Tick,
    /// An operator moves the region's time forward.
    AdvanceClock {
        /// By how much, in milliseconds.
        ms: i64,
    },
    /// The same, but the time does not count toward the expiry of sessions.
    AdvanceClockKeepingSessions { ms: i64 },
    /// Imported material expires at once: its life ends with this entry, and
    /// the next step of time destroys the bytes.
    MaterialExpires { key: KeyRef, material: MaterialId },
    /// A read names an AWS managed key that is not there yet.
    ManagedKey(managed_key::Change),
    /// A node tells which keys it has used.
    KeysUsed {
        /// The last use of each key, as that node knows it.
        uses: Vec<(KeyRef, Use)>,
    },
    /// An operator has a key shared with these accounts through AWS RAM.
    KeyShared {
        key: KeyRef,
        consumers: BTreeSet<AccountId>,
    },
    /// The schedule rotates a key.
    AutomaticRotation(automatic_rotation::Change),
    /// The time of a rotation is over.
    RotationEnds(KeyRef),
    /// IAM changes an account.
    Account {
        id: AccountId,
        /// All that IAM knows of it.
        account: Box<Account>,
        /// The other regions, which have to hear of it.
        others: Vec<RegionName>,
    },
    /// A region has to hear of every account that IAM has changed.
    TellAccounts(RegionName),
    /// A step of seeding has finished.
    Seeded(SeedStep),
    /// A region that this one waits for after a restore is no longer in the configuration.
    PeerRemoved(RegionName),
}

impl Entry {
    /// An entry with the rules of this release.
    pub fn new(at: Timestamp, leader: u32, change: Change) -> Entry {
        Entry {
            at,
            skipped_ms: None,
            leader,
            change,
            rules: Rules::default(),
        }
    }

    /// The form that goes into the log.
    pub fn encode(&self) -> Vec<u8> {
        let version = match &self.change {
            _ if self.rules == Rules::V5 => encoding::FORMAT_5,
            Change::Seeded(_) | Change::AdvanceClockKeepingSessions { .. } => encoding::FORMAT_4,
            Change::Account { account, .. } => account.format(),
            Change::Facts { facts, .. } => facts
                .iter()
                .map(Fact::format)
                .fold(encoding::FORMAT, u8::max)
                .min(encoding::FORMAT_4),
            _ => encoding::FORMAT,
        };
        encoding::encode_as(version, self)
    }

    /// Reads what [`Entry::encode`] wrote.
    pub fn decode(bytes: &[u8]) -> Result<Entry, FormatError> {
        let rules = match bytes.first() {
            Some(&encoding::FORMAT_5) => Rules::V5,
            _ => Rules::V4,
        };
        Ok(Entry {
            rules,
            ..encoding::decode("log entry", bytes)?
        })
    }
}

impl Region {
    /// The next agreed step.
    pub fn apply(&mut self, entry: &Entry) -> CommitResult {
        // Only tests plant bugs; without one this is `carry_out`.
        self.with_rules(entry.rules, |region| planted::apply(region, entry))
    }

    fn carry_out(&mut self, entry: &Entry) -> CommitResult {
        self.step(entry.leader);
        self.set_last_change(match &entry.change {
            Change::Request(request) => LastChange::Write(request.operation().name()),
            Change::Facts { from, .. } => LastChange::Replicated(from.clone()),
            Change::Account { .. } => LastChange::Iam,
            Change::AutomaticRotation(_) | Change::RotationEnds(_) => LastChange::Rotation,
            _ => LastChange::Other,
        });
        self.record_skipped_time(entry.skipped_ms.unwrap_or(0));
        self.advance_to(entry.at);
        match &entry.change {
            Change::Facts {
                from,
                standing,
                facts,
                creating_ms,
            } => {
                if self.is_current(from, standing) {
                    for fact in facts {
                        self.merge(from, fact, *creating_ms);
                    }
                }
                self.meet(from, standing);
            }
            Change::FeedAcknowledged {
                peer,
                positions,
                standing,
            } => self.answered(peer, positions, standing),
            Change::Tick => {}
            Change::AdvanceClock { ms } => self.move_clock(entry.at, *ms),
            Change::AdvanceClockKeepingSessions { ms } => {
                self.move_clock_keeping_sessions(entry.at, *ms)
            }
            Change::MaterialExpires { key, material } => self.end_life(key, material),
            Change::ManagedKey(change) => managed_key::apply(self, change),
            Change::KeysUsed { uses } => self.note_uses(uses),
            Change::KeyShared { key, consumers } => resource_share::apply(self, key, consumers),
            Change::AutomaticRotation(change) => automatic_rotation::apply(self, change),
            Change::RotationEnds(key) => rotation_end::apply(self, key),
            Change::Account {
                id,
                account,
                others,
            } => {
                if let Err(outdated) = self.change_account(*id, account, others) {
                    return CommitResult::Answered(Err(outdated));
                }
            }
            Change::TellAccounts(peer) => self.tell_accounts(peer),
            Change::Seeded(step) => self.record_seed_step(step),
            Change::PeerRemoved(peer) => self.stop_awaiting(peer),
            Change::Request(change) => return CommitResult::Answered(ops::apply(self, change)),
        }
        CommitResult::Done
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::TestRegion;

    #[test]
    fn a_version_that_is_not_known_is_named() {
        let error = Entry::decode(b"\x02other").unwrap_err();
        assert_eq!(error, FormatError::Version(2));
        assert_eq!(
            error.to_string(),
            "format version 2 is not known; this release reads versions 1, 4 and 5"
        );
        assert!(matches!(
            Region::from_records([("R", b"\x06other")].into_iter()),
            Err(FormatError::Version(6))
        ));
    }

    #[test]
    fn damaged_bytes_are_refused() {
        for bytes in [&b""[..], b"\x01", b"\x01{}", b"\x01[]"] {
            assert!(matches!(
                Entry::decode(bytes),
                Err(FormatError::Malformed { .. })
            ));
        }
        let [(key, value)] = &TestRegion::new("us-east-1").region.records()[..] else {
            panic!("it has only its own record");
        };
        assert!(Region::from_records([(key, value)].into_iter()).is_ok());
        for length in 0..value.len() {
            assert!(matches!(
                Region::from_records([(key, &value[..length])].into_iter()),
                Err(FormatError::Malformed { .. })
            ));
        }
    }

    #[test]
    fn a_region_that_was_read_back_still_knows_its_deadlines() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        us.schedule_deletion(&key).unwrap();
        let mut again = Region::from_records(us.region.records().into_iter()).unwrap();
        assert!(again == us.region);
        assert_eq!(again.next_deadline(), us.region.next_deadline());
        again.advance_to(us.now.plus_days(7));
        assert!(again.keys().is_empty());
    }
}
