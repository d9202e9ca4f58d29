//! The facts that a region has for its peers, and the change that theirs become
//! here.

use meridian_crypto::{Entropy, Vault};

use crate::arn::{AccountId, KeyRef, RegionName};
use crate::identity::Account;
use crate::key::{Key, Role};
use crate::key_set::Origin;
use crate::planted::{Bug, is_planted};
use crate::region::{FactKind, Feed, GREETING, Region, Standing};
use crate::replication::fact::{Fact, FactError, SharedFact};
use crate::vec_map::VecMap;

/// A batch of facts for one peer.
pub struct Outgoing {
    /// Feed positions that the peer's commit of this batch acknowledges.
    pub positions: Vec<u64>,
    /// What this region says of itself with them.
    pub standing: Standing,
    /// The encoded facts; fewer than positions where a mark has become moot, and none in a greeting.
    pub facts: Vec<Vec<u8>>,
}

/// Facts in one pushed batch, at most.
pub const FACTS_PER_BATCH_MAX: usize = 64;

impl Region {
    /// The regions that have yet to confirm what this one has agreed on about a key, or to take
    /// their new role. Some may be named twice.
    pub fn behind_with(&self, key: &KeyRef) -> impl Iterator<Item = &RegionName> {
        let feeds = self.feeds().iter().filter(|(_, feed)| feed.has(key));
        let changes_role = self.key(key).and_then(|it| it.changes_role_with());
        feeds.map(|(peer, _)| peer).chain(changes_role)
    }

    /// Nothing is left to be told to the others or by them, or to be waited for.
    pub fn is_at_rest(&self) -> bool {
        let has_told = self.feeds().values().all(Feed::is_empty);
        has_told && self.awaited().next().is_none() && self.unfinished_keys().next().is_none()
    }

    /// Whether a replica is still being created, or a rotation runs that waits for nothing else.
    pub fn takes_time(&self) -> bool {
        let mut keys = self.unfinished_keys();
        keys.any(|key| {
            key.creating_until.is_some() || self.unverified_members(key).next().is_none()
        })
    }

    fn unfinished_keys(&self) -> impl Iterator<Item = &Key> {
        let keys = self.keys().values().map(|key| &**key);
        keys.filter(|key| key.creating_until.is_some() || key.rotation_ends().is_some())
    }

    /// The next facts for a peer, leaving out the positions in flight. Opens
    /// and seals generated material for the peer.
    pub fn outgoing(
        &self,
        peer: &RegionName,
        vault: &Vault,
        entropy: &mut dyn Entropy,
        in_flight: impl Fn(u64) -> bool,
    ) -> Result<Outgoing, FactError> {
        let mut outgoing = self.empty_batch(peer, None);
        if let Some(greeting) = self.greeting_due(peer) {
            let greeting = Some(greeting).filter(|position| !in_flight(*position));
            return Ok(self.empty_batch(peer, greeting));
        }
        let Some(feed) = self.feeds().get(peer) else {
            return Ok(outgoing);
        };
        let due = feed.due().filter(|(position, _)| !in_flight(*position));
        for (position, due) in due.take(FACTS_PER_BATCH_MAX) {
            let fact = match due.kind {
                FactKind::Shared => self.shared_fact(&due.key, peer, vault, entropy)?,
                FactKind::Report => self.report_fact(&due.key),
                FactKind::Account => self.account_fact(due.key.account),
            };
            outgoing.positions.push(position);
            outgoing.facts.extend(fact.map(|fact| fact.encode()));
        }
        Ok(outgoing)
    }

    /// A batch without facts, by which a peer learns no more than that this region is there.
    pub(crate) fn empty_batch(&self, peer: &RegionName, position: Option<u64>) -> Outgoing {
        let mut standing = self.standing(peer);
        standing.is_unsure |= position == Some(GREETING);
        Outgoing {
            positions: position.into_iter().collect(),
            standing,
            facts: Vec::new(),
        }
    }

    fn shared_fact(
        &self,
        key: &KeyRef,
        peer: &RegionName,
        vault: &Vault,
        entropy: &mut dyn Entropy,
    ) -> Result<Option<Fact>, FactError> {
        let Some(key) = self.key(key) else {
            return Ok(None);
        };
        let is_put_back = self.is_telling(peer);
        let attributes = match &key.role {
            Role::Primary { joining, .. } if is_put_back || !key.has_given_up() => {
                joining.get(peer).cloned()
            }
            // The author was put back, and hears what it has said itself. Another region only hears who
            // the primary is.
            Role::Replica { .. } if is_put_back => {
                (key.shared.primary == *peer).then(|| key.attributes())
            }
            // Nobody else may say this; a mark from before a hand-over is moot.
            Role::Primary { .. } | Role::Replica { .. } => return Ok(None),
        };
        let mut sealed = VecMap::new();
        let travels = key.shared.origin == Origin::AwsKms && key.shared.is_in(peer);
        if travels || is_planted(Bug::ImportedMaterialSent) {
            for (id, held) in &key.held {
                let Some(own) = &held.sealed else { continue };
                let for_peer = vault
                    .seal_for_region(peer.as_str(), &key.key.id, id, own, entropy)
                    .map_err(|error| FactError::Material(error.to_string()))?;
                sealed.insert(*id, for_peer);
            }
        }
        Ok(Some(Fact::Shared(Box::new(SharedFact {
            key: key.key,
            shared: key.shared.clone(),
            attributes,
            sealed,
        }))))
    }

    fn account_fact(&self, id: AccountId) -> Option<Fact> {
        let account = self.accounts().get(&id)?;
        Some(Fact::Account {
            id,
            account: Box::new(Account::clone(account)),
        })
    }

    fn report_fact(&self, key: &KeyRef) -> Option<Fact> {
        let report = match self.key(key) {
            Some(key) if matches!(key.role, Role::Replica { .. }) => key.report.as_deref().cloned(),
            Some(_) => None,
            None => self.gone(key).map(|gone| gone.report.clone()),
        };
        report.map(Fact::Report)
    }
}

#[cfg(test)]
mod tests {
    use crate::encoding::FormatError;
    use crate::fixture::{TestRegion, region};
    use crate::region::Standing;
    use crate::replication::fact::FactError;

    #[test]
    fn a_fact_that_is_none_is_refused_whole() {
        let mut us = TestRegion::new("us-east-1");
        let mut plan = |bytes: &[u8]| {
            us.region.plan_facts(
                &region("eu-west-1"),
                Standing::default(),
                [bytes],
                || None,
                &us.vault,
                &mut us.entropy,
            )
        };
        let mut error = |bytes: &[u8]| match plan(bytes) {
            Err(FactError::Format(error)) => error,
            _ => panic!("it is no fact"),
        };
        assert_eq!(error(b"\x02{}"), FormatError::Version(2));
        for bytes in [&b""[..], b"\x01{}"] {
            assert!(matches!(error(bytes), FormatError::Malformed { .. }));
        }
    }

    #[test]
    fn there_is_nothing_to_send_to_a_region_that_nobody_shares_a_key_with() {
        let mut us = TestRegion::new("us-east-1");
        us.create();
        let peer = region("eu-west-1");
        let outgoing = us
            .region
            .outgoing(&peer, &us.vault, &mut us.entropy, |_| false)
            .unwrap();
        assert!(outgoing.positions.is_empty() && outgoing.facts.is_empty());
    }
}
