//! What keeps a key from rotating, as far as one region knows.

use meridian_crypto::KeySpec;

use crate::arn::RegionName;
use crate::key::Key;
use crate::key_set::{
    KeyState, MaterialState, ON_DEMAND_ROTATIONS_MAX, Origin, ReportedState, RotationBlocker,
};
use crate::region::Region;
use crate::time::Timestamp;
use crate::vec_map::VecSet;

impl Region {
    /// In the order in which a user can resolve them.
    pub(super) fn rotation_blockers(&self, key: &Key, now: Timestamp) -> Vec<RotationBlocker> {
        let (shared, here) = (&key.shared, self.name().clone());
        if !key.is_primary() {
            let role = match &shared.hand_over {
                Some(_) if key.has_given_up() => {
                    RotationBlocker::Restoring(here, self.awaited().cloned().collect())
                }
                Some(over) => RotationBlocker::PrimaryMoving(over.to.clone()),
                None => RotationBlocker::NotPrimary(shared.primary.clone()),
            };
            return vec![role];
        }
        if shared.rotation.is_some() {
            return self.blockers_of_running_rotation(key);
        }
        if shared.spec != KeySpec::SymmetricDefault
            || shared.origin.is_custom()
            || key.managed_for.is_some()
        {
            return vec![RotationBlocker::NotSupported];
        }
        if shared.on_demand_rotations >= ON_DEMAND_ROTATIONS_MAX {
            return vec![RotationBlocker::LimitReached];
        }
        let mut blockers = Vec::from_iter(unusable_primary(key));
        if key.rotates_automatically_soon(now) {
            blockers.push(RotationBlocker::AutomaticRotationSoon);
        }
        match shared.pending() {
            _ if shared.origin != Origin::External => {}
            None => blockers.push(RotationBlocker::NoNewMaterial(here)),
            Some(_) => blockers.extend(imports(key)),
        }
        blockers
    }

    fn blockers_of_running_rotation(&self, key: &Key) -> Vec<RotationBlocker> {
        let shared = &key.shared;
        let mut blockers = Vec::new();
        if shared.rotation.iter().any(|it| it.material.is_none()) {
            blockers.push(RotationBlocker::MaterialDeleted);
        } else {
            let lacking = missing_imports(key);
            let lacks_here = shared
                .pending()
                .is_some_and(|it| key.sealed(&it.id).is_none());
            if key.deletion.is_some() && lacks_here && !lacking.is_empty() {
                blockers.extend(unusable_primary(key));
            }
            let unconfirmed = self
                .unconfirmed_members(key)
                .filter(|it| !lacking.contains(it));
            let unconfirmed: Vec<RegionName> = unconfirmed.cloned().collect();
            if !unconfirmed.is_empty() {
                blockers.push(RotationBlocker::Confirmations(unconfirmed));
            }
        }
        blockers.extend(imports(key));
        if blockers.is_empty() {
            blockers.push(RotationBlocker::InProgress);
        }
        blockers
    }

    /// At the primary: the replicas that the running rotation waits for.
    pub(super) fn unconfirmed_members<'a>(
        &'a self,
        key: &'a Key,
    ) -> impl Iterator<Item = &'a RegionName> {
        let unprepared = key.shared.unprepared(key.reports());
        let members: VecSet<_> = unprepared.chain(self.unverified_members(key)).collect();
        members.into_iter()
    }
}

fn unusable_primary(key: &Key) -> Option<RotationBlocker> {
    let here = key.shared.primary.clone();
    let missing = key
        .shared
        .permanent()
        .find(|it| key.sealed(&it.id).is_none());
    Some(match missing {
        _ if key.deletion.is_some() => RotationBlocker::PrimaryPendingDeletion(here),
        Some(missing) => RotationBlocker::PrimaryLacksMaterial(here, missing.id),
        None if key.state_by_material() != KeyState::Disabled => return None,
        None if key.has_lost_policy => RotationBlocker::PolicyLost(here),
        None => RotationBlocker::PrimaryDisabled(here),
    })
}

/// At the primary: the regions that keep imported material from being `PENDING_ROTATION`.
pub(super) fn missing_imports(key: &Key) -> Vec<&RegionName> {
    let shared = &key.shared;
    let pending = shared
        .pending()
        .filter(|it| it.state != MaterialState::PendingRotation);
    match pending.filter(|_| shared.origin == Origin::External) {
        None => Vec::new(),
        Some(_) if shared.rotation.iter().any(|it| it.material.is_some()) => {
            key.rotation_needs_imports().collect()
        }
        Some(pending) => {
            let own = key.sealed(&pending.id).is_none().then_some(&shared.primary);
            own.into_iter()
                .chain(shared.lacking(&pending.id, key.reports()))
                .collect()
        }
    }
}

fn imports(key: &Key) -> Vec<RotationBlocker> {
    let Some(pending) = key.shared.pending() else {
        return Vec::new();
    };
    let state = |region| match key.reports().get(region)?.state {
        ReportedState::Here(state) => Some(state),
        ReportedState::Gone => None,
    };
    let lacking = missing_imports(key).into_iter().map(|it| (it, state(it)));
    RotationBlocker::imports(lacking, pending.id, key.shared.rotation.is_some())
}
