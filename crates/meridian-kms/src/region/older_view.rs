//! A view of a region in which one property is older than the rest, as a system
//! shows it whose parts spread by themselves. No such value was
//! ever agreed on.

use crate::arn::KeyRef;
use crate::key::Key;
use crate::region::Region;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OlderPart {
    /// Enabled, disabled, waiting to be deleted.
    KeyState,
    /// The aliases that lead to the key.
    Alias,
    Tag,
    /// Key policies.
    Policy,
    /// What the set shares, with this region's part in it.
    SharedProperties,
    /// The bytes that are here.
    Materials,
    Grants,
}

impl Region {
    /// This region without its other keys. For a read of one key,
    /// [`Region::advance_to`] then costs the same however many keys have changed.
    pub fn with_only(&self, key: &KeyRef) -> Region {
        let mut view = self.clone();
        view.keys.clear();
        view.deadlines.clear();
        view.rotations_due.clear();
        if let Some(key) = self.key(key) {
            view.index(key);
            view.show(key.clone());
        }
        view
    }

    /// This view with the last uses of keys from another state.
    pub fn with_uses_of(mut self, other: &Region) -> Region {
        *self.uses_mut() = other.uses().clone();
        self
    }

    /// This view with aliases that lead where they do in another state.
    pub fn with_aliases_of(mut self, other: &Region) -> Region {
        self.aliases = other.aliases.clone();
        self
    }

    /// Gives one part of a key in this view the value that it had. If that is unknown, the key
    /// loses only what no key is created with.
    pub fn set_back(&mut self, key: &KeyRef, old: Option<&Key>, part: OlderPart) {
        self.edit_key(key, |key| match (old, part) {
            (Some(old), _) => set_back(key, old, part),
            (None, OlderPart::Alias) => key.aliases.clear(),
            (None, OlderPart::Grants) => key.grants.clear(),
            (None, _) => {}
        });
    }

    /// True if both states hold all that requests read in the same memory. This takes constant time.
    pub fn shares_all_data_with(&self, other: &Region) -> bool {
        self.keys.ptr_eq(&other.keys)
            && self.aliases.ptr_eq(&other.aliases)
            && self.uses.ptr_eq(&other.uses)
            && self.accounts.ptr_eq(&other.accounts)
            && self.key_stores().ptr_eq(other.key_stores())
    }
}

fn set_back(key: &mut Key, old: &Key, part: OlderPart) {
    match part {
        OlderPart::Alias => key.aliases = old.aliases.clone(),
        OlderPart::KeyState => {
            key.enabled = old.enabled;
            key.deletion = old.deletion;
            key.custody = old.custody.clone();
        }
        OlderPart::Tag => key.tags = old.tags.clone(),
        OlderPart::Policy => {
            // They make the second policy. Other keys may share the parsed form of the old one, so
            // it must not be parsed with newer consumers.
            key.consumers = old.consumers.clone();
            key.policy = old.policy.clone();
        }
        OlderPart::SharedProperties => {
            key.shared = old.shared.clone();
            key.role = old.role.clone();
        }
        OlderPart::Materials => key.held = old.held.clone(),
        OlderPart::Grants => key.grants = old.grants.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::TestRegion;
    use crate::key_set::KeyState;

    #[test]
    fn one_part_is_older_and_the_rest_is_not() {
        let mut us = TestRegion::new("us-east-1");
        let (key, _) = us.create_imported(false, 1);
        let older = us.region.clone();
        us.disable(&key).unwrap();
        us.import(&key, 2, "NEW_KEY_MATERIAL").unwrap();
        let created = us.create();
        let (reference, created) = (us.reference(&key), us.reference(&created));
        let view = |part| {
            let mut view = us.region.clone();
            for key in [&reference, &created] {
                view.set_back(key, older.key(key).map(AsRef::as_ref), part);
            }
            view
        };
        let seen = |part| {
            let view = view(part);
            let key = view.key(&reference).unwrap();
            let state = key.state(view.name());
            (state, key.shared.materials.len(), key.held.len())
        };
        assert_eq!(seen(OlderPart::Tag), (KeyState::Disabled, 2, 2));
        assert_eq!(seen(OlderPart::KeyState), (KeyState::Enabled, 2, 2));
        assert_eq!(
            seen(OlderPart::SharedProperties),
            (KeyState::Disabled, 1, 2)
        );
        assert_eq!(seen(OlderPart::Materials), (KeyState::Disabled, 2, 1));
        assert!(view(OlderPart::KeyState).key(&created).is_some());
    }

    #[test]
    fn an_alias_leads_where_it_led() {
        let mut us = TestRegion::new("us-east-1");
        us.create();
        let older = us.region.clone();
        let view = us.region.clone().with_aliases_of(&older);
        assert_eq!(view.aliases(), older.aliases());
    }
}
