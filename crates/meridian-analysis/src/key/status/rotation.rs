//! The part of a key's status that is about its running or next rotation.

use meridian_chaos::{ReplicationDelay, ReplicationMessage as Message};
use meridian_crypto::KeySpec;
use meridian_judge::key_snapshot::MaterialSnapshot;
use meridian_kms::{KeyState, MaterialState, ON_DEMAND_ROTATIONS_MAX, RegionName, RotationBlocker};
use meridian_proto::v1::stretch::Phase;

use super::{Findings, Level, was_added_during_rotation};
use crate::key::{holds, is_pending_deletion, pending_material};

impl Findings<'_> {
    pub(super) fn rotation(&mut self) {
        let primary = self.primary;
        match &primary.rotation {
            Some((None, _)) => {
                self.say(Level::Waiting, RotationBlocker::MaterialDeleted.to_string())
            }
            Some((Some(_), members)) => self.running_rotation(members.keys()),
            None => {}
        }
        if primary.state == KeyState::Updating && primary.is_primary() {
            self.blockers
                .push(RotationBlocker::PrimaryMoved(self.home.clone()));
        }
        let pending = pending_material(primary).filter(|_| primary.external);
        let is_acknowledged = pending.is_some_and(|it| it.state == MaterialState::PendingRotation);
        // As on AWS, these two rotate to material that has been lost.
        let ignores_loss = primary.rotation.is_some() || primary.replicas.is_empty();
        if let Some(pending) = pending.filter(|_| !(is_acknowledged && ignores_loss)) {
            self.imports(pending);
        }
        let is_generated = !primary.external && primary.spec == KeySpec::SymmetricDefault;
        if (is_acknowledged || is_generated)
            && self.blockers.is_empty()
            && primary.rotation.is_none()
            && primary.is_primary()
        {
            self.next_rotation(pending);
        }
    }

    fn block(&mut self, level: Level, blocker: RotationBlocker) {
        self.say(level, blocker.to_string());
        self.blockers.push(blocker);
    }

    fn running_rotation<'a>(&mut self, members: impl Iterator<Item = &'a RegionName>) {
        let (key, home) = (self.key, self.home);
        self.say(Level::Waiting, RotationBlocker::InProgress.to_string());
        // A snapshot does not say which replicas have confirmed, only which have heard.
        let has_heard = |it: &&RegionName| key.get(*it).is_some_and(|it| it.rotation.is_some());
        for region in members.filter(has_heard) {
            if let Some(cause) = self.blocked_confirmation(region).filter(|_| region != home) {
                let start = format!("The primary {home} needs an acknowledgement from {region}");
                self.say(Level::Waiting, format!("{start}, and {}.", cause.text));
            }
        }
    }

    /// What blocks a replica's confirmation, which lists all the material that it holds.
    fn blocked_confirmation(&self, region: &RegionName) -> Option<ReplicationDelay> {
        let held = self
            .primary
            .materials
            .iter()
            .map(|it| Message::Imported(it.id));
        held.filter_map(|it| self.delay((region, self.home), it))
            .find(|it| it.blocks)
    }

    /// For a key that has its next material, or generates it. Nobody waits for this rotation yet, so
    /// no sentence raises the level.
    fn next_rotation(&mut self, imported: Option<&MaterialSnapshot>) {
        let (home, primary) = (self.home, self.primary);
        let missing = primary
            .materials
            .iter()
            .find(|it| it.state.is_permanent() && !it.held);
        let refusal = match missing {
            _ if primary.on_demand_rotations >= ON_DEMAND_ROTATIONS_MAX => {
                Some(RotationBlocker::LimitReached)
            }
            _ if is_pending_deletion(primary) => {
                Some(RotationBlocker::PrimaryPendingDeletion(home.clone()))
            }
            Some(missing) => Some(RotationBlocker::PrimaryLacksMaterial(
                home.clone(),
                missing.id,
            )),
            None => (primary.state == KeyState::Disabled)
                .then(|| RotationBlocker::PrimaryDisabled(home.clone())),
        };
        if refusal.is_none() {
            self.blocking_faults(imported);
        }
        if imported.is_some() && self.blockers.is_empty() {
            let ready = || "The new key material is ready for RotateKeyOnDemand.".into();
            self.say(Level::Ok, refusal.map_or_else(ready, |it| it.to_string()));
        }
    }

    fn blocking_faults(&mut self, imported: Option<&MaterialSnapshot>) {
        let (home, primary) = (self.home, self.primary);
        let mut faults = self.faults.iter();
        if let Some(cause) =
            faults.find_map(|it| it.blocks_rotation(&self.key_names(), home.as_str()))
        {
            let blocker = RotationBlocker::Fault(home.clone(), cause);
            // Otherwise, one fault would add a sentence to every key of its region.
            return match imported {
                Some(_) => self.block(Level::Ok, blocker),
                None => self.blockers.push(blocker),
            };
        }
        for region in primary.replicas.keys() {
            let acceptance = self.delay((home, region), Message::Changes(Phase::Prepare));
            if let Some(cause) = self
                .blocked_confirmation(region)
                .or(acceptance.filter(|it| it.blocks))
            {
                let cause = format!("it has to reach {home}, and {}", cause.text);
                let blocker = RotationBlocker::Fault(region.clone(), cause);
                // The sentence about a change that has not arrived names the fault already.
                match self
                    .key
                    .get(region)
                    .is_some_and(|it| it.version < primary.version)
                {
                    true => self.blockers.push(blocker),
                    false => self.block(Level::Ok, blocker),
                }
            } else if self.is_unknown(region) {
                self.block(Level::Ok, RotationBlocker::Unreachable(region.clone()));
            }
        }
    }

    /// The regions that lack the pending material, or whose import the primary does not know of.
    fn imports(&mut self, pending: &MaterialSnapshot) {
        let (key, home, primary) = (self.key, self.home, self.primary);
        let mut lacking = Vec::new();
        let replicas = primary
            .replicas
            .keys()
            .filter(|it| !was_added_during_rotation(primary, it));
        for region in std::iter::once(home).chain(replicas) {
            let is_reported = primary
                .reported
                .get(region)
                .is_some_and(|it| it.contains(&pending.id));
            if self.is_unknown(region) {
                if !is_reported {
                    self.block(Level::Problem, RotationBlocker::Unreachable(region.clone()));
                }
            } else if !key.get(region).is_some_and(|it| holds(it, &pending.id)) {
                let replica = key.get(region).filter(|_| region != home);
                lacking.push((region, replica.map(|it| it.state)));
            } else if !is_reported && region != home {
                let start = format!(
                    "{region} has imported the new key material, but its acknowledgement has not reached the primary {home}"
                );
                self.not_heard(start, (region, home), Message::Imported(pending.id));
            }
        }
        for blocker in RotationBlocker::imports(lacking, pending.id, primary.rotation.is_some()) {
            self.block(Level::Waiting, blocker);
        }
    }
}
