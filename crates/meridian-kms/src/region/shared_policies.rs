//! Lets keys with the same policy share one copy of its text and of its parsed form. Most keys of
//! an account have the default policy, or one from the same template.

use std::ops::Bound;

use super::Region;
use crate::key::Key;

/// How many keys on each side of a key are compared with it. Key IDs are random, so these are a
/// sample of the account's keys: it finds a common policy, and needs no index.
const NEIGHBOURS: usize = 4;

impl Region {
    /// Replaces the policy of a key by an equal one of another key, if one is near.
    pub(super) fn share_policy(&self, key: &mut Key) {
        // The parsed form also depends on the account, and on who the key is shared with.
        if !key.consumers.is_empty() {
            return;
        }
        let is_equal = |other: &&Key| {
            other.key.account == key.key.account
                && other.consumers.is_empty()
                && other.policy == key.policy
        };
        let before = || {
            let keys = self.keys.range(..key.key).rev().take(NEIGHBOURS);
            keys.map(|(_, it)| it.as_ref()).find(is_equal)
        };
        let after = || {
            let later = (Bound::Excluded(key.key), Bound::Unbounded);
            let keys = self.keys.range(later).take(NEIGHBOURS);
            keys.map(|(_, it)| it.as_ref()).find(is_equal)
        };
        if let Some(other) = before().or_else(after) {
            key.policy = other.policy.clone();
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::fixture::TestRegion;
    use crate::{Change, KeyRef, OlderPart, Region};

    fn copies(region: &Region) -> usize {
        let keys: Vec<_> = region.keys().values().collect();
        let is_first = |index: &usize| {
            let mut earlier = keys[..*index].iter();
            !earlier.any(|it| it.policy.is_shared_with(&keys[*index].policy))
        };
        (0..keys.len()).filter(is_first).count()
    }

    #[test]
    fn each_account_has_one_copy_of_the_default_policy_also_after_a_restart() {
        let mut us = TestRegion::new("us-east-1");
        for account in ["111122223333", "444455556666"] {
            us.caller.account = account.parse().unwrap();
            (0..30).for_each(|_| drop(us.create()));
        }
        assert_eq!(copies(&us.region), 2);
        let restarted = Region::from_records(us.region.records().into_iter()).unwrap();
        assert_eq!(copies(&restarted), 2);
    }

    #[test]
    fn what_is_granted_through_ram_reaches_no_other_key_even_from_an_older_view() {
        let mut us = TestRegion::new("us-east-1");
        let [shared, private] = [us.create(), us.create()].map(|it| us.reference(&it));
        let older = us.region.clone();
        us.commit(Change::KeyShared {
            key: shared,
            consumers: ["999999999999".parse().unwrap()].into(),
        });
        let later = us.create();
        let later = us.reference(&later);
        let newest = us.region.clone();
        let restarted = Region::from_records(newest.records().into_iter()).unwrap();
        us.caller.account = "999999999999".parse().unwrap();
        us.caller.principal = "arn:aws:iam::999999999999:root".into();
        let mut may_encrypt = |region: &Region, key: KeyRef| {
            us.region = region.clone();
            us.encrypt(&key.arn(region.name()), "text").is_ok()
        };
        let mut view = newest.clone();
        for (id, key) in older.keys() {
            view.set_back(id, Some(key), OlderPart::Policy);
        }
        assert!(!may_encrypt(&view, shared));
        for region in [&newest, &restarted] {
            assert!(may_encrypt(region, shared));
            assert!(!may_encrypt(region, private));
            assert!(!may_encrypt(region, later));
        }
    }
}
