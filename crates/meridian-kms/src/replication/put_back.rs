//! A region that comes back in an earlier state: from a backup, a copied directory or a machine's
//! snapshot. It cannot know that by itself, but its peers can: they remember how much of its history
//! they build on, and say so with every message.
//!
//! 1. The first message of each new leader to a peer is a greeting, which is empty. Whatever leaders
//!    before it have said was in the log that it has. If the peer builds on something else, the
//!    region was put back.
//! 2. The region begins a new incarnation, in which its reports are newer than all earlier ones. It
//!    gives up the primary role of its multi-Region keys.
//! 3. Every peer that hears of the incarnation tells what it knows of those keys, whoever has told it
//!    that. It also tells what IAM has made.
//! 4. Once all of them have, the region takes up its role in a new epoch, from the newest properties
//!    that any region had.

use std::sync::Arc;

use crate::arn::{KeyRef, RegionName};
use crate::key::{Key, Role};
use crate::planted::{Bug, is_planted};
use crate::region::{FactKind, Feed, GREETING, Peer, Position, Region, Standing};
use crate::replication::hand_over;
use crate::rules::Rules;

impl Region {
    /// What this region says of itself to a peer.
    pub fn standing(&self, peer: &RegionName) -> Standing {
        let known = self.peer(peer);
        Standing {
            at: self.position(),
            is_unsure: known.is_unanswered,
            heard: known.heard,
            has_told: self.last_word(peer, &known).is_some(),
        }
    }

    /// The regions that have yet to tell this one what it has lost.
    pub fn awaited(&self) -> impl Iterator<Item = &RegionName> {
        let awaited = self.peers().iter().filter(|(_, peer)| peer.is_awaited);
        awaited.map(|(name, _)| name)
    }

    /// The position of an empty message that the peer has to answer before it is told anything else.
    pub(crate) fn greeting_due(&self, peer: &RegionName) -> Option<u64> {
        let known = self.peer(peer);
        match known.is_unanswered {
            true => Some(GREETING),
            false => self.last_word(peer, &known),
        }
    }

    /// Whether a peer was put back and has yet to hear all that is known here.
    pub(crate) fn is_telling(&self, peer: &RegionName) -> bool {
        self.peer(peer).last_word.is_some()
    }

    /// The position of the message by which a peer that was put back learns that it has been told
    /// everything, once it has.
    fn last_word(&self, peer: &RegionName, known: &Peer) -> Option<u64> {
        let last_word = known.last_word?;
        // A key that changes meanwhile is due at a later position, and has to be heard, too.
        let has_heard_all = self.feeds().get(peer).is_none_or(Feed::is_empty);
        has_heard_all.then_some(last_word)
    }

    /// Whether a peer's facts count: not if it was put back since and does not know that yet.
    pub(crate) fn is_current(&self, peer: &RegionName, standing: &Standing) -> bool {
        standing.at.incarnation >= self.peer(peer).heard.incarnation
    }

    /// A message or an answer has come from a peer that stood there.
    pub(crate) fn meet(&mut self, name: &RegionName, standing: &Standing) {
        let heard = standing.heard;
        // Every peer is awaited since the incarnation began.
        let is_earlier = heard.incarnation < self.position().incarnation;
        let knows = is_earlier || self.has_been_at(heard);
        self.set_peer(name, self.peer(name));
        if !knows && !is_planted(Bug::PutBackUnnoticed) {
            self.begin_incarnation(heard);
        }
        let mut peer = self.peer(name);
        let was_put_back = standing.at.incarnation > peer.heard.incarnation;
        // A region that was put back without knowing it would hide what it has lost.
        if was_put_back || !standing.is_unsure {
            peer.heard = peer.heard.max(standing.at);
        }
        let has_told =
            standing.has_told && standing.heard.incarnation == self.position().incarnation;
        let is_last = peer.is_awaited && has_told;
        peer.is_awaited &= !has_told;
        self.set_peer(name, peer);
        if was_put_back {
            self.tell_everything(name);
        }
        if is_last && self.awaited().next().is_none() {
            self.take_roles_up();
        }
    }

    /// A peer has answered what was sent to it at these positions.
    pub(crate) fn answered(&mut self, name: &RegionName, positions: &[u64], standing: &Standing) {
        self.meet(name, standing);
        self.acknowledge(name, positions);
        let mut peer = self.peer(name);
        peer.last_word = peer.last_word.filter(|it| !positions.contains(it));
        peer.is_unanswered &= !self.has_been_at(standing.heard);
        self.set_peer(name, peer);
    }

    /// An awaited peer has left the cluster. If it returns, it counts as a new one.
    pub(crate) fn stop_awaiting(&mut self, name: &RegionName) {
        let was_awaited = self.peer(name).is_awaited && self.remove_peer(name).is_some();
        if was_awaited && self.awaited().next().is_none() {
            self.take_roles_up();
        }
    }

    /// This region was put back: a peer has heard it at a position that it does not know.
    fn begin_incarnation(&mut self, heard: Position) {
        self.set_incarnation(heard.incarnation.max(self.position().incarnation) + 1);
        self.forget_ends();
        for (name, peer) in self.peers().clone() {
            let peer = Peer {
                is_awaited: true,
                ..peer
            };
            self.set_peer(&name, peer);
        }
        for key in self.multi_region_keys() {
            let mut key = Key::clone(&key);
            match key.role {
                Role::Primary { .. } => hand_over::give_up(&mut key),
                // What it has reported last is not what the primary has heard last.
                Role::Replica { .. } => key.report = None,
            }
            self.put(key);
        }
    }

    /// A peer was put back: it has to hear again of every key that it shares with this region.
    fn tell_everything(&mut self, peer: &RegionName) {
        for key in self.multi_region_keys() {
            match &key.role {
                Role::Primary { .. } if key.shared.replicas.contains_key(peer) => {
                    let mut key = Key::clone(&key);
                    let attributes = key.attributes();
                    if let Role::Primary { joining, .. } = &mut key.role {
                        // In case that it does not have the replica any more.
                        joining.get_or_insert_with(peer.clone(), || attributes);
                    }
                    self.put(key);
                }
                Role::Replica { .. } if !key.shared.is_in(peer) && self.rules() < Rules::V5 => {
                    continue;
                }
                // The peer may have a replica that was deleted since, and the primary may be moving.
                Role::Primary { .. } | Role::Replica { .. } => {}
            }
            self.mark(peer, key.key, FactKind::Shared);
        }
        for key in self.ended_keys() {
            self.mark(peer, key, FactKind::Report);
        }
        self.tell_accounts(peer);
        let last_word = Some(self.reserve_position(peer));
        let known = self.peer(peer);
        self.set_peer(peer, Peer { last_word, ..known });
    }

    /// A key was deleted, perhaps before the restored peers had heard of it again.
    pub(crate) fn tell_restored_peers(&mut self, deleted: KeyRef) {
        for peer in self.peers().clone().keys() {
            if self.is_telling(peer) {
                self.mark(peer, deleted, FactKind::Report);
            }
        }
    }

    /// All peers have told what they know. The keys that are this region's have a primary again, and
    /// replicas of which the primary was deleted follow it.
    fn take_roles_up(&mut self) {
        for key in self.multi_region_keys() {
            let end = self.end_elsewhere(&key.key);
            let mut key = Key::clone(&key);
            let later_end = end.filter(|it| it.applied > key.shared.version);
            if later_end.is_some_and(|it| it.primary.as_ref() == Some(self.name()))
                && matches!(key.role, Role::Replica { .. })
            {
                // Only a deleted replica remembers that this region had become the primary.
                key.shared.primary = self.name().clone();
                key.role = Role::primary();
                hand_over::give_up(&mut key);
            }
            if key.has_given_up() {
                let mut last = key.shared.clone();
                // Later than every version that any region has seen.
                last.version = end.map_or(last.version, |end| end.applied.max(last.version));
                hand_over::accept(&mut key, self.name(), &last, self.now());
                self.put(key);
            } else if end.is_some_and(|end| {
                end.region == *end.primary.as_ref().unwrap_or(&key.shared.primary)
            }) {
                self.remove(&key.key);
            } else if !key.unlisted_replicas.is_empty() {
                self.put(key);
            }
        }
        self.forget_ends();
        // Some peers may have heard less from IAM than others.
        for peer in self.peers().clone().keys() {
            self.tell_accounts(peer);
        }
    }

    fn multi_region_keys(&self) -> Vec<Arc<Key>> {
        let keys = self.keys().values();
        keys.filter(|key| key.shared.multi_region)
            .cloned()
            .collect()
    }
}
