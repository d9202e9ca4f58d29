//! The end of a rotation. Every region has prepared, the time has come, and
//! nothing holds it back: the leader proposes it, and the new material encrypts.

use crate::arn::{KeyRef, RegionName};
use crate::key::Key;
use crate::region::Region;

/// Ends the rotation of a key, unless it has ended already or waits again.
pub(crate) fn apply(region: &mut Region, key: &KeyRef) {
    let Some(key) = region.key(key) else {
        return;
    };
    if key.rotation_ends().is_none_or(|ends| ends > region.now())
        || region.unverified_members(key).next().is_some()
    {
        return;
    }
    let mut key = Key::clone(key);
    key.shared.switch(region.now());
    region.put(key);
}

impl Region {
    /// The members of a rotation to imported material that have not answered the current leader.
    /// Until they have, this region may be a restored backup, whose reports say that they hold
    /// material which has been deleted since.
    pub(crate) fn unverified_members<'a>(
        &'a self,
        key: &'a Key,
    ) -> impl Iterator<Item = &'a RegionName> {
        let rotation = key
            .shared
            .rotation
            .iter()
            .filter(|it| it.accepted_at.is_some());
        let members = rotation.flat_map(|it| it.members.keys());
        members.filter(|it| key.shared.is_in(it) && self.peer(it).is_unanswered)
    }
}
