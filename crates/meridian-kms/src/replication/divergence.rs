//! Repairs what a restored region did as the primary before it noticed the restore.
//!
//! It can reach a region that never heard its lost changes, and make that one a replica or the
//! primary. Waiting for every region first would prevent this, but then no primary could be moved
//! during an outage of a third region.

use crate::arn::RegionName;
use crate::key::{Key, Role};
use crate::key_set::{ReplicaReport, SharedProperties, Version};
use crate::region::Region;
use crate::replication::fact::SharedFact;
use crate::replication::hand_over;
use crate::replication::merge::hold;

impl Key {
    /// Whether another region claims to be the primary in the same epoch as this one.
    pub(super) fn conflicts_with(&self, other: &SharedProperties) -> bool {
        matches!(self.role, Role::Primary { .. })
            && !self.has_given_up()
            && other.version.epoch == self.shared.version.epoch
    }

    /// At the primary: adds the unlisted replicas that are new in this report.
    pub(super) fn list_reported_replicas(&mut self, report: &ReplicaReport) {
        for (region, joined) in &report.unlisted_replicas {
            let last = self.reports().get(&report.region);
            if last.is_none_or(|it| !it.unlisted_replicas.contains_key(region)) {
                self.unlisted_replicas.insert(region.clone(), *joined);
            }
        }
    }

    /// The primary adds the unlisted replicas to the key, and a replica reports them until then.
    pub(crate) fn settle_unlisted_replicas(&mut self) {
        self.unlisted_replicas
            .retain(|it, _| !self.shared.is_in(it));
        if self.is_primary() {
            for (region, joined) in std::mem::take(&mut self.unlisted_replicas) {
                self.add_member(region, joined);
            }
        }
    }

    fn add_member(&mut self, region: RegionName, joined: Version) {
        if let Some(rotation) = &mut self.shared.rotation {
            rotation.members.insert(region.clone(), joined);
        }
        self.shared.replicas.insert(region, joined);
    }
}

impl Region {
    /// This restored region has heard that `from` has the key. Whoever turns out to be the primary
    /// may not know that.
    pub(super) fn note_member(&mut self, from: &RegionName, fact: &SharedFact) {
        let Some(key) = self.key(&fact.key).filter(|_| self.peer(from).is_awaited) else {
            return;
        };
        let joined = fact
            .shared
            .replicas
            .get(from)
            .unwrap_or(&fact.shared.version);
        let mut key = Key::clone(key);
        key.unlisted_replicas.insert(from.clone(), *joined);
        self.put(key);
    }

    /// Of two primaries in one epoch, the first by name starts the next epoch, with the members and
    /// the materials of both. The other becomes a replica when it hears of that.
    pub(super) fn resolve_conflict(&mut self, mut key: Key, other: &SharedFact) {
        let (here, rival) = (self.name().clone(), &other.shared.primary);
        if here < *rival {
            key.shared = key.shared.reunite(other.shared.clone(), self.rules());
            key.shared.primary = here.clone();
            hold(&mut key, other);
            hand_over::give_up(&mut key);
            let last = key.shared.clone();
            hand_over::accept(&mut key, &here, &last, self.now());
        }
        key.unlisted_replicas
            .insert(rival.clone(), other.shared.version);
        self.put(key);
    }
}
