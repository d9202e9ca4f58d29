//! The key policy of a key that a restored region gets back from another region.
//!
//! Key policies are regional, so the other region can only offer its own. The regions share a digest
//! of each one's policy, which tells whether that is the policy that the key had here.

use crate::arn::RegionName;
use crate::key::{Key, KeyPolicy};
use crate::key_set::PolicyDigest;

impl Key {
    pub(crate) fn policy_digest(&self) -> Option<PolicyDigest> {
        (!self.has_lost_policy).then(|| PolicyDigest::of(self.policy.text()))
    }

    /// At the primary: publishes the newest digest of each region.
    pub(crate) fn share_policy_digests(&mut self) {
        let shared = &self.shared;
        if shared.replicas.is_empty() {
            return self.shared.policies.clear();
        }
        let reported = |region| self.reports().get(region).and_then(|it| it.policy);
        let replicas = shared.replicas.keys().map(|it| (it, reported(it)));
        let regions = replicas.chain([(&shared.primary, self.policy_digest())]);
        let digests = regions.filter_map(|(region, newest)| {
            let digest = newest.or(shared.policies.get(region).copied())?;
            Some((region.clone(), digest))
        });
        self.shared.policies = digests.collect();
    }

    /// Disables a key that has just arrived, unless it can get the policy that belongs to `here`.
    /// `may_be_recreated` decides for a key of an earlier release, which has no digests.
    pub(crate) fn verify_policy(&mut self, here: &RegionName, may_be_recreated: bool) {
        let expected = self.shared.policies.get(here).copied();
        if expected == Some(PolicyDigest::of(None)) {
            self.policy = KeyPolicy::default();
        } else if expected.map_or(may_be_recreated, |it| Some(it) != self.policy_digest()) {
            self.has_lost_policy = true;
            self.enabled = false;
        }
    }
}
