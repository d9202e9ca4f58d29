//! The first of two steps: what a request, the facts of a peer or the passing of time would
//! change in a region. Uses secrets and randomness, and changes nothing.

use meridian_crypto::{Entropy, Vault};

use crate::arn::{KeyRef, RegionName};
use crate::cryptography;
use crate::entry::Change;
use crate::error::{ErrorCode, KmsError};
use crate::ops;
use crate::region::{Region, Standing, automatic_rotation};
use crate::replication::fact::{Fact, FactError};
use crate::request::{Context, Halt, Inquiry, Planned, Response};
use crate::time::Timestamp;

/// Rotations proposed in one go, at most.
const ROTATIONS_MAX: usize = 64;

/// What planning a request came to.
#[allow(
    clippy::large_enum_variant,
    reason = "lives for one call; a box would only cost every answer an allocation"
)]
pub enum Plan {
    /// The answer; nothing changes.
    Reply(Response),
    /// A change to propose. Planned for a read, it has to be there first: plan
    /// again once it is.
    Commit(Change),
    /// Somebody has to be asked first; plan again with the answer.
    Ask(Inquiry),
}

impl Region {
    /// What would this request do here?
    pub fn plan(&self, cx: &mut Context<'_>) -> Result<Plan, KmsError> {
        let request = cx.request;
        cryptography::check_contexts(request)?;
        self.authorize_without_key(cx, request)?;
        match ops::plan(self, cx, request) {
            Ok(Planned::Reply(response)) => Ok(Plan::Reply(response)),
            Ok(Planned::Commit(change)) => Ok(Plan::Commit(Change::Request(change))),
            Err(Halt::Ask(inquiry)) => Ok(Plan::Ask(inquiry)),
            Err(Halt::Refused(error)) if error.code == ErrorCode::NotFoundException => {
                let first = self.missing_managed_key(cx, request)?;
                let first = first.map(|it| Plan::Commit(Change::ManagedKey(it)));
                first.ok_or(error)
            }
            Err(Halt::Refused(error)) => Err(error),
        }
    }

    /// Everything that time alone has made due at `now`: rotations, and whatever
    /// a tick carries out. A rotation whose end a fault holds back goes on.
    pub fn plan_due(
        &self,
        now: Timestamp,
        is_held_back: impl FnMut(&KeyRef) -> bool,
        vault: &Vault,
        entropy: &mut dyn Entropy,
    ) -> Vec<Change> {
        let mut changes = self.plan_rotations(now, is_held_back, vault, entropy);
        if self.is_due(now) {
            changes.push(Change::Tick);
        }
        changes
    }

    /// The changes that begin and end the rotations due at `now`, some of them
    /// if there are many.
    pub fn plan_rotations(
        &self,
        now: Timestamp,
        mut is_held_back: impl FnMut(&KeyRef) -> bool,
        vault: &Vault,
        entropy: &mut dyn Entropy,
    ) -> Vec<Change> {
        let planned = self.rotations_due(now).filter_map(|key| {
            if key.rotation_ends().is_some() {
                let waits = self.unverified_members(key).next().is_some() || is_held_back(&key.key);
                return (!waits).then_some(Change::RotationEnds(key.key));
            }
            automatic_rotation::plan(key, self.name(), vault, entropy)
                .map(Change::AutomaticRotation)
        });
        planned.take(ROTATIONS_MAX).collect()
    }

    /// Turns a pushed batch into the change that merges it: material in it is
    /// opened and sealed under this region's root key before it is proposed.
    ///
    /// All of it, also what is here already: this node's view may be older than
    /// the state that the change will meet, and a key that was deleted in
    /// between starts again with what the fact brings.
    ///
    /// `creating_ms` is asked how long a replica that the facts bring stays Creating.
    pub fn plan_facts<'b>(
        &self,
        from: &RegionName,
        standing: Standing,
        facts: impl IntoIterator<Item = &'b [u8]>,
        creating_ms: impl FnOnce() -> Option<u64>,
        vault: &Vault,
        entropy: &mut dyn Entropy,
    ) -> Result<Change, FactError> {
        let (mut accepted, mut brings_replica) = (Vec::new(), false);
        for bytes in facts {
            let mut fact = Fact::decode(bytes)?;
            if let Fact::Shared(shared) = &mut fact {
                let is_member = shared.shared.replicas.contains_key(self.name());
                brings_replica |= is_member && self.key(&shared.key).is_none();
                for (id, sealed) in shared.sealed.iter_mut() {
                    *sealed = vault
                        .accept_from_region(from.as_str(), &shared.key.id, id, sealed, entropy)
                        .map_err(|error| FactError::Material(error.to_string()))?;
                }
            }
            accepted.push(fact);
        }
        Ok(Change::Facts {
            from: from.clone(),
            standing,
            facts: accepted,
            creating_ms: brings_replica.then(creating_ms).flatten(),
        })
    }
}
