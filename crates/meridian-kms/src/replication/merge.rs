//! What a region makes of a fact. Merging is idempotent and commutative: an
//! older or repeated fact changes nothing, so loss, repetition and reordering
//! delay convergence and cannot change its result (R3, R7).

use crate::arn::RegionName;
use crate::key::{Deletion, Key, Role};
use crate::key_set::{Held, ReplicaReport, ReportedState, Version};
use crate::region::{FactKind, Region};
use crate::replication::fact::{Fact, SharedFact};
use crate::replication::hand_over;
use crate::rules::Rules;
use crate::vec_map::VecMap;

impl Region {
    /// Merges one fact that a peer has pushed. A replica that it brings stays Creating for
    /// `creating_ms`.
    pub(crate) fn merge(&mut self, from: &RegionName, fact: &Fact, creating_ms: Option<u64>) {
        match fact {
            Fact::Shared(fact) => {
                self.merge_shared(from, fact, creating_ms);
                if self.rules() >= Rules::V5 {
                    self.note_member(from, fact);
                }
            }
            Fact::Report(report) => self.merge_report(report),
            Fact::Account { id, account } => self.merge_account(*id, account),
        }
    }

    fn merge_shared(&mut self, from: &RegionName, fact: &SharedFact, creating_ms: Option<u64>) {
        let here = self.name().clone();
        if fact.shared.primary == here {
            return self.take_back(fact);
        }
        let membership = fact.shared.replicas.get(&here).copied();
        let mut key = match self.key(&fact.key) {
            Some(key) if key.conflicts_with(&fact.shared) && self.rules() >= Rules::V5 => {
                return self.resolve_conflict(Key::clone(key), fact);
            }
            Some(key) if fact.shared.version <= key.shared.version => return,
            Some(key) => Key::clone(key),
            // Only the primary says what a new replica begins with.
            None => match membership.filter(|_| *from == fact.shared.primary) {
                Some(joined) => match self.new_replica(fact, joined) {
                    Some(mut key) => {
                        let creating_ms = creating_ms.and_then(|ms| i64::try_from(ms).ok());
                        key.creating_until = creating_ms.map(|ms| self.now().plus_ms(ms));
                        key
                    }
                    None => return,
                },
                None => return,
            },
        };
        key.adopt(fact.shared.clone());
        hold(&mut key, fact);
        let succeeds = fact
            .shared
            .hand_over
            .as_ref()
            .is_some_and(|over| over.to == here);
        if succeeds {
            hand_over::accept(&mut key, &here, &fact.shared, self.now());
            if self.awaited().next().is_some() {
                // It may have done so before, and gone on.
                hand_over::give_up(&mut key);
            }
        } else if let Some(joined) = membership {
            key.role = Role::Replica { joined };
            if let Some(Deletion::AfterReplicas { window_days }) = key.deletion
                && self.rules() >= Rules::V5
            {
                // A restored region took itself for the primary. A replica waits for nobody.
                key.deletion = Some(Deletion::At(self.now().plus_days(window_days.into())));
            }
        } else {
            // It was deleted here, before the region was put back to an earlier state.
            if self.rules() >= Rules::V5 {
                // Its tombstone has to outdate what other regions may still tell.
                self.replace_key(key);
            }
            return self.remove(&fact.key);
        }
        self.put(key);
    }

    /// A replica gives back what this region had told it as the primary, before it was put back.
    fn take_back(&mut self, fact: &SharedFact) {
        if self.awaited().next().is_none() {
            return;
        }
        // The region may have forgotten some of them, and has to wait for them, too.
        for member in fact.shared.replicas.keys() {
            self.set_peer(member, self.peer(member));
        }
        let mut key = match self.key(&fact.key) {
            Some(key) if key.has_given_up() => {
                let mut known = Key::clone(key);
                known.shared = known.shared.reunite(fact.shared.clone(), self.rules());
                known.drop_unregistered();
                known
            }
            Some(key) if matches!(key.role, Role::Primary { .. }) => return,
            Some(key) if fact.shared.version <= key.shared.version => return,
            Some(key) => {
                let mut replica = Key::clone(key);
                replica.adopt(fact.shared.clone());
                replica
            }
            None if self.was_deleted_as_replica_after(fact) => return,
            None => self.new_key(fact),
        };
        hold(&mut key, fact);
        if !matches!(key.role, Role::Primary { .. }) {
            key.role = Role::primary();
        }
        hand_over::give_up(&mut key);
        hand_over::outlast_replicas(&mut key, self.now());
        self.put(key);
    }

    fn was_deleted_as_replica_after(&self, fact: &SharedFact) -> bool {
        self.gone(&fact.key).is_some_and(|gone| {
            let primary = gone.report.primary.as_ref();
            gone.report.applied > fact.shared.version && primary.is_some_and(|it| it != self.name())
        })
    }

    /// The key that a fact brings to this region, unless the fact speaks of a
    /// membership that has ended here: then the primary is told again.
    fn new_replica(&mut self, fact: &SharedFact, joined: Version) -> Option<Key> {
        let gone = self.gone(&fact.key).cloned();
        if gone.as_ref().is_some_and(|gone| gone.joined >= joined) {
            self.mark(&fact.shared.primary, fact.key, FactKind::Report);
            return None;
        }
        let mut key = self.new_key(fact);
        key.role = Role::Replica { joined };
        key.report = gone.map(|gone| Box::new(gone.report));
        Some(key)
    }

    fn new_key(&self, fact: &SharedFact) -> Key {
        let mut key = Key::new(fact.key, self.now(), fact.shared.clone());
        if let Some(attributes) = fact.attributes.clone() {
            key.description = attributes.description;
            key.policy = attributes.policy.into();
            key.tags = attributes.tags;
        }
        if self.rules() >= Rules::V5 {
            let may_be_recreated = fact.attributes.is_none() || self.awaited().next().is_some();
            key.verify_policy(self.name(), may_be_recreated);
        }
        key
    }

    fn merge_report(&mut self, report: &ReplicaReport) {
        let Some(known) = self.key(&report.key) else {
            return;
        };
        let mut key = Key::clone(known);
        let is_gone = report.state == ReportedState::Gone;
        if is_gone && self.awaited().next().is_some() {
            self.note_end(report);
        }
        // A region that was put back may have missed the last time that a deleted replica joined.
        let joined = key.shared.replicas.get(&report.region);
        let speaks_for =
            |joined: &Version| report.joined == *joined || is_gone && report.joined > *joined;
        if !joined.is_some_and(speaks_for) {
            return;
        }
        key.list_reported_replicas(report);
        let Role::Primary {
            reports,
            joining,
            taking_over_from,
        } = &mut key.role
        else {
            return;
        };
        // A deletion is final, also if a restore has set the replica's sequence back.
        if is_old(reports, report) && !(is_gone && self.rules() >= Rules::V5) {
            return;
        }
        joining.remove(&report.region);
        match report.state {
            ReportedState::Here(_) => {
                let confirmed = report.applied.epoch >= key.shared.version.epoch;
                if confirmed && taking_over_from.as_ref() == Some(&report.region) {
                    *taking_over_from = None;
                }
                reports.insert(report.region.clone(), report.clone());
            }
            ReportedState::Gone => {
                if taking_over_from.as_ref() == Some(&report.region) {
                    *taking_over_from = None;
                }
                hand_over::cancel_if_successor_is_gone(&mut key, &report.region, report.applied);
                if key.shared.hand_over.is_some() {
                    // Not the author's to change: the successor hears of it
                    // when its first fact meets the tombstone.
                    return;
                }
                key.shared.replicas.remove(&report.region);
                if let Role::Primary { reports, .. } = &mut key.role {
                    reports.remove(&report.region);
                }
            }
        }
        self.put(key);
    }
}

/// Keeps the material that a fact brings.
pub(super) fn hold(key: &mut Key, fact: &SharedFact) {
    for (id, sealed) in &fact.sealed {
        if key.shared.material(id).is_some() {
            let held = || Held {
                sealed: Some(sealed.clone()),
                expires: None,
            };
            key.held.get_or_insert_with(*id, held);
        }
    }
}

/// Reports of one membership are ordered by their sequence. It begins anew where a region was put
/// back, so one from a later version of the key counts, too.
fn is_old(known: &VecMap<RegionName, ReplicaReport>, report: &ReplicaReport) -> bool {
    known.get(&report.region).is_some_and(|known| {
        known.joined == report.joined
            && known.sequence >= report.sequence
            && known.applied >= report.applied
    })
}
