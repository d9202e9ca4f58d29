//! When the rotation of a key begins, and when it may end.

use crate::arn::RegionName;
use crate::key::Key;
use crate::key_set::{KeyState, Origin};
use crate::time::Timestamp;

/// An automatic rotation this close is not overtaken.
const AUTOMATIC_SOON_MS: i64 = 20 * 60 * 1000;

impl Key {
    /// When the leader has to begin a rotation or to end one.
    pub fn rotation_due(&self, here: &RegionName) -> Option<Timestamp> {
        match self.shared.rotation {
            Some(_) => self.rotation_ends(),
            None => self.automatic_rotation_due(here),
        }
    }

    /// When the rotation under way ends, if it waits for nothing but time.
    pub fn rotation_ends(&self) -> Option<Timestamp> {
        let rotation = self.shared.rotation.as_ref();
        let rotation = rotation.filter(|_| self.is_primary())?;
        let unprepared = self.shared.unprepared(self.reports());
        let prepared = unprepared
            .chain(self.rotation_needs_imports())
            .next()
            .is_none();
        (prepared || rotation.material.is_none()).then_some(rotation.ends)
    }

    /// When an automatic rotation is due: only at an enabled primary that is
    /// not in the middle of something else.
    pub fn automatic_rotation_due(&self, here: &RegionName) -> Option<Timestamp> {
        let automatic = self.shared.automatic?;
        let ready = self.is_primary()
            && self.shared.rotation.is_none()
            && self.shared.origin == Origin::AwsKms
            && self.state(here) == KeyState::Enabled;
        ready.then_some(automatic.next)
    }

    pub(crate) fn rotates_automatically_soon(&self, now: Timestamp) -> bool {
        let automatic = self.shared.automatic;
        automatic.is_some_and(|it| it.next.0 - now.0 <= AUTOMATIC_SOON_MS)
    }

    /// At the primary: the regions that have to import the material of the running rotation. The
    /// primary is one of them only after a restore.
    pub(crate) fn rotation_needs_imports(&self) -> impl Iterator<Item = &RegionName> {
        let rotation = self.shared.rotation.iter();
        rotation
            .filter(|it| it.accepted_at.is_some())
            .flat_map(|rotation| {
                let missing = rotation.material.filter(|id| !self.held.contains_key(id));
                let replicas = self
                    .reports()
                    .values()
                    .filter(|it| rotation.needs_import(it));
                let own = missing.map(|_| &self.shared.primary);
                own.into_iter().chain(replicas.map(|it| &it.region))
            })
    }

    /// At the primary: a rotation was accepted on reports that may have been outdated. Its material
    /// is `PENDING_MULTI_REGION_IMPORT_AND_ROTATION` again while a region has to import it.
    pub(crate) fn check_rotation_material(&mut self, wall_time: Timestamp) {
        let applies = self.shared.multi_region && self.shared.origin == Origin::External;
        let rotation = self.shared.rotation.as_mut();
        if let Some(rotation) = rotation.filter(|it| applies && it.material.is_some()) {
            rotation.accepted_at.get_or_insert(wall_time);
            let is_complete = self.rotation_needs_imports().next().is_none();
            self.shared.set_pending_state(is_complete);
        } else if applies
            && self
                .shared
                .pending()
                .is_some_and(|it| !self.held.contains_key(&it.id))
        {
            // A former replica that never imported it, and has no replicas left.
            self.shared.set_pending_state(false);
        }
    }

    /// At a replica that is about to report: when it lost the pending material, if it has.
    pub(crate) fn pending_material_lost_at(
        &self,
        before: Option<&Key>,
        wall_time: Timestamp,
    ) -> Option<Timestamp> {
        let pending = self
            .shared
            .pending()
            .filter(|it| self.sealed(&it.id).is_none())?;
        if before?.sealed(&pending.id).is_none() {
            return self.report.as_ref()?.lost_at;
        }
        // A rotation that is known here began before the loss, whatever the two clocks say.
        let accepted_at = self.shared.rotation.as_ref().and_then(|it| it.accepted_at);
        accepted_at.map(|it| it.plus_ms(1)).max(Some(wall_time))
    }
}
