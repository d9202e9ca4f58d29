//! A region as a value: everything that its nodes have agreed on.
//!
//! [`Region::apply`] is the only way to change it and needs no secret, no
//! randomness and no clock, so it is the same on every node. `Region::put`
//! is the only way a key changes, and derives from the change whatever other
//! regions must be told. Maps are persistent: a clone is cheap and an old one
//! stays valid.

mod accounts;
pub mod automatic_rotation;
mod clock;
mod deadlines;
pub mod difference;
mod feed;
mod forgotten;
mod history;
mod key_set_state;
pub mod key_stores;
mod last_change;
mod last_usage;
mod migration;
mod older_view;
mod peer;
mod records;
mod rotation_blockers;
pub mod rotation_end;
mod seeded;
mod shared_policies;
mod write_delta;

use std::sync::Arc;

use crate::arn::{AccountId, AliasRef, KeyRef, RegionName};
use crate::identity::Account;
use crate::key::{Alias, Deletion, Key, Role};
use crate::key_set::{Gone, ReplicaReport, ReportedState};
use crate::key_store::stores::KeyStores;
use crate::key_store::{CustomKeyStore, StoreRef};
use crate::rules::Rules;
use crate::time::Timestamp;
use crate::vec_map::VecMap;

use history::History;
pub(crate) use last_change::LastChange;

pub use clock::RegionClock;
pub use feed::{Due, FactKind, Feed, GREETING};
pub use history::Position;
pub use key_set_state::WATCH_KEY_SET;
pub use last_usage::Use;
pub use older_view::OlderPart;
pub use peer::{Peer, Standing};
pub use seeded::{SeedDigest, SeedStep, Seeded};
pub use write_delta::{Moment, WriteDelta};

/// Everything that one region has agreed on.
#[derive(Clone, PartialEq, Eq)]
pub struct Region {
    name: RegionName,
    now: Timestamp,
    /// How far an operator has moved this region's time forward.
    clock_offset_ms: i64,
    /// The part of that offset that does not count toward the expiry of sessions.
    kept_sessions_ms: i64,
    /// How much time the cluster has skipped, from which its clock continues after a restart.
    skipped_ms: i64,
    history: History,
    peers: Arc<VecMap<RegionName, Peer>>,
    keys: imbl::OrdMap<KeyRef, Arc<Key>>,
    aliases: imbl::OrdMap<AliasRef, Alias>,
    gone: imbl::OrdMap<KeyRef, Gone>,
    feeds: Arc<VecMap<RegionName, Feed>>,
    uses: imbl::OrdMap<KeyRef, Use>,
    key_stores: KeyStores,
    accounts: imbl::OrdMap<AccountId, Arc<Account>>,
    seeded: Seeded,
    deadlines: imbl::OrdSet<(Timestamp, KeyRef)>,
    rotations_due: imbl::OrdSet<(Timestamp, KeyRef)>,
    /// The default, except while an entry of an earlier release is applied.
    rules: Rules,
    last_change: LastChange,
}

impl Region {
    /// A region without keys.
    pub fn new(name: RegionName) -> Region {
        Region {
            name,
            now: Timestamp::default(),
            clock_offset_ms: 0,
            kept_sessions_ms: 0,
            skipped_ms: 0,
            history: History::default(),
            peers: Default::default(),
            keys: Default::default(),
            aliases: Default::default(),
            gone: Default::default(),
            feeds: Default::default(),
            uses: Default::default(),
            key_stores: Default::default(),
            accounts: Default::default(),
            seeded: Seeded::default(),
            deadlines: Default::default(),
            rotations_due: Default::default(),
            rules: Rules::default(),
            last_change: LastChange::default(),
        }
    }

    /// Runs `work` by the rules of a release.
    pub fn with_rules<T>(&mut self, rules: Rules, work: impl FnOnce(&mut Region) -> T) -> T {
        let outer = std::mem::replace(&mut self.rules, rules);
        let result = work(self);
        self.rules = outer;
        result
    }

    pub(crate) fn rules(&self) -> Rules {
        self.rules
    }

    pub fn name(&self) -> &RegionName {
        &self.name
    }

    /// The committed time.
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// How far this region's time was moved forward, in milliseconds.
    pub fn clock_offset_ms(&self) -> i64 {
        self.clock_offset_ms
    }

    /// How much time the cluster had skipped at the newest entry, in milliseconds.
    pub fn skipped_ms(&self) -> i64 {
        self.skipped_ms
    }

    pub(crate) fn record_skipped_time(&mut self, ms: i64) {
        self.skipped_ms = self.skipped_ms.max(ms);
    }

    /// The committed time without clock advances, which can be compared between regions.
    fn wall_time(&self) -> Timestamp {
        self.now.plus_ms(self.clock_offset_ms.saturating_neg())
    }

    /// The time by which sessions expire, when the region's time is `now`.
    pub fn session_time(&self, now: Timestamp) -> Timestamp {
        now.plus_ms(self.kept_sessions_ms.saturating_neg())
    }

    /// How far this region is in its history.
    pub fn position(&self) -> Position {
        self.history.position
    }

    /// Whether this region has been at a position in its present incarnation.
    pub(crate) fn has_been_at(&self, position: Position) -> bool {
        self.history.contains(position)
    }

    pub(crate) fn set_incarnation(&mut self, incarnation: u64) {
        self.history.position.incarnation = incarnation;
        self.greet_all();
    }

    /// The next entry of the log, which this leader has proposed.
    pub(crate) fn step(&mut self, leader: u32) {
        if self.history.step(leader) {
            self.greet_all();
        }
    }

    /// No peer is told anything until it has answered a greeting.
    fn greet_all(&mut self) {
        for peer in Arc::make_mut(&mut self.peers).values_mut() {
            peer.is_unanswered = true;
        }
    }

    /// The regions that this one has heard from.
    pub(crate) fn peers(&self) -> &VecMap<RegionName, Peer> {
        &self.peers
    }

    /// What is remembered of a peer. One that is new has answered no leader yet; in a test without
    /// leaders nobody has to. A region that was put back may have known it before.
    pub(crate) fn peer(&self, name: &RegionName) -> Peer {
        let known = self.peers.get(name).copied();
        known.unwrap_or_else(|| Peer {
            is_unanswered: self.position().leader != 0,
            is_awaited: self.position().incarnation > 0,
            ..Peer::default()
        })
    }

    pub(crate) fn set_peer(&mut self, name: &RegionName, peer: Peer) {
        if self.peers.get(name) != Some(&peer) {
            Arc::make_mut(&mut self.peers).insert(name.clone(), peer);
        }
    }

    pub(crate) fn remove_peer(&mut self, name: &RegionName) -> Option<Peer> {
        Arc::make_mut(&mut self.peers).remove(name)
    }

    /// A key by its reference.
    pub fn key(&self, key: &KeyRef) -> Option<&Arc<Key>> {
        self.keys.get(key)
    }

    /// All keys, by account and ID.
    pub fn keys(&self) -> &imbl::OrdMap<KeyRef, Arc<Key>> {
        &self.keys
    }

    /// All aliases, by account and name.
    pub fn aliases(&self) -> &imbl::OrdMap<AliasRef, Alias> {
        &self.aliases
    }

    pub(crate) fn aliases_mut(&mut self) -> &mut imbl::OrdMap<AliasRef, Alias> {
        &mut self.aliases
    }

    pub(crate) fn uses(&self) -> &imbl::OrdMap<KeyRef, Use> {
        &self.uses
    }

    pub(crate) fn uses_mut(&mut self) -> &mut imbl::OrdMap<KeyRef, Use> {
        &mut self.uses
    }

    /// All custom key stores, by account and ID.
    pub fn key_stores(&self) -> &imbl::OrdMap<StoreRef, Arc<CustomKeyStore>> {
        self.key_stores.by_id()
    }

    pub(crate) fn key_stores_mut(&mut self) -> &mut KeyStores {
        &mut self.key_stores
    }

    pub(crate) fn gone(&self, key: &KeyRef) -> Option<&Gone> {
        self.gone.get(key)
    }

    /// The multi-Region keys that were deleted here.
    pub(crate) fn ended_keys(&self) -> Vec<KeyRef> {
        let gone = self.gone.keys().filter(|key| !self.keys.contains_key(*key));
        gone.copied().collect()
    }

    /// Another region has deleted a key that is still here.
    pub(crate) fn note_end(&mut self, report: &ReplicaReport) {
        let known = self.end_elsewhere(&report.key);
        if known.is_none_or(|known| known.applied < report.applied) {
            let gone = Gone {
                joined: report.joined,
                report: report.clone(),
            };
            self.gone.insert(report.key, gone);
        }
    }

    /// What others have said before that does not count any more.
    pub(crate) fn forget_ends(&mut self) {
        for key in self.gone.keys().copied().collect::<Vec<_>>() {
            if self.end_elsewhere(&key).is_some() {
                self.gone.remove(&key);
            }
        }
    }

    /// The last report of the region that had a key for the longest of those that have deleted it,
    /// if this region has asked.
    pub(crate) fn end_elsewhere(&self, key: &KeyRef) -> Option<&ReplicaReport> {
        let report = self.gone.get(key).map(|gone| &gone.report);
        report.filter(|report| report.region != self.name)
    }

    /// What peers have not acknowledged, by peer.
    pub fn feeds(&self) -> &VecMap<RegionName, Feed> {
        &self.feeds
    }

    pub(crate) fn acknowledge(&mut self, peer: &RegionName, positions: &[u64]) {
        if let Some(feed) = Arc::make_mut(&mut self.feeds).get_mut(peer) {
            feed.acknowledge(positions);
        }
    }

    /// An operator moves the region's time forward; what was agreed on cannot be taken back.
    pub(crate) fn move_clock(&mut self, at: Timestamp, ms: i64) {
        let ms = ms.max(0);
        let (offset_ms, start, end) = (self.clock_offset_ms, self.now, at.plus_ms(ms));
        // The wall time stands still while the deadlines on the way pass.
        while let Some((due, _)) = self
            .deadlines
            .get_min()
            .copied()
            .filter(|(due, _)| *due <= end)
        {
            self.clock_offset_ms = offset_ms.saturating_add(due.max(start).0 - start.0);
            self.advance_keys_to(due);
        }
        self.clock_offset_ms = offset_ms.saturating_add(ms);
        self.advance_to(end);
    }

    pub(crate) fn move_clock_keeping_sessions(&mut self, at: Timestamp, ms: i64) {
        self.kept_sessions_ms = self.kept_sessions_ms.saturating_add(ms.max(0));
        self.move_clock(at, ms);
    }

    /// Stores a changed key and whatever follows from the change: the pending
    /// material's state, the facts that are due to other regions, and the
    /// deadlines.
    pub(crate) fn put(&mut self, mut key: Key) {
        let before = self.keys.get(&key.key).cloned();
        if before.as_ref().is_none_or(|it| it.policy != key.policy) {
            self.share_policy(&mut key);
        }
        // Until a restored region has heard everyone, it may yet learn of another primary.
        if !key.unlisted_replicas.is_empty() && self.awaited().next().is_none() {
            key.settle_unlisted_replicas();
        }
        match &key.role {
            Role::Primary { reports, .. } => {
                key.shared.settle(reports, &key.held_ids());
                if self.rules >= Rules::V5 && key.is_primary() {
                    key.delete_unlisted_imports();
                    key.check_rotation_material(self.wall_time());
                    key.share_policy_digests();
                }
                if let Some(Deletion::AfterReplicas { window_days }) = key.deletion
                    && key.shared.replicas.is_empty()
                {
                    key.deletion = Some(Deletion::At(self.now.plus_days(window_days.into())));
                }
                let published = before.as_ref().map(|before| &before.shared);
                // What a region has given up is not its to tell.
                if published != Some(&key.shared) && !key.has_given_up() {
                    if published.is_none_or(|it| it.version == key.shared.version) {
                        key.shared.version = key.shared.next_version();
                    }
                    key.drop_unregistered();
                    for peer in key.shared.replicas.keys() {
                        self.mark(peer, key.key, FactKind::Shared);
                    }
                }
            }
            Role::Replica { joined } => {
                let mut report = key.report_now(&self.name, *joined);
                if self.rules >= Rules::V5 {
                    report.lost_at =
                        key.pending_material_lost_at(before.as_deref(), self.wall_time());
                    report.policy = key.policy_digest();
                }
                if key.report.as_deref() != Some(&report) {
                    key.report = Some(Box::new(self.next_report(report)));
                    self.mark(&key.shared.primary, key.key, FactKind::Report);
                }
            }
        }
        self.unindex(before.as_deref());
        self.index(&key);
        self.keys.insert(key.key, Arc::new(key));
    }

    /// Puts a key into a view as it is, with nothing that follows from it.
    pub(crate) fn show(&mut self, key: Arc<Key>) {
        self.keys.insert(key.key, key);
    }

    /// Deletes a key for good, with its aliases; a multi-Region key leaves a
    /// tombstone, and a replica's primary is told.
    pub(crate) fn remove(&mut self, reference: &KeyRef) {
        let Some(key) = self.keys.remove(reference) else {
            return;
        };
        self.uses.remove(reference);
        self.unindex(Some(&key));
        for name in &key.aliases {
            self.aliases.remove(&AliasRef {
                account: reference.account,
                name: name.clone(),
            });
        }
        if !key.shared.multi_region {
            return;
        }
        let joined = match &key.role {
            Role::Replica { joined } => *joined,
            Role::Primary { .. } => key.shared.version,
        };
        let mut report = self.next_report(key.report_now(&self.name, joined));
        report.state = ReportedState::Gone;
        report.held.clear();
        report.imports.clear();
        report.primary = (self.rules >= Rules::V5).then(|| key.shared.primary.clone());
        self.gone.insert(*reference, Gone { joined, report });
        if matches!(key.role, Role::Replica { .. }) {
            self.mark(&key.shared.primary, *reference, FactKind::Report);
        }
        if self.rules >= Rules::V5 {
            self.tell_restored_peers(*reference);
        }
    }

    /// A report is newer than the one before it, and than all of an earlier incarnation.
    fn next_report(&self, report: ReplicaReport) -> ReplicaReport {
        ReplicaReport {
            sequence: self.sequence_after(report.sequence),
            ..report
        }
    }

    pub(crate) fn sequence_after(&self, sequence: u64) -> u64 {
        sequence.max(self.position().incarnation << 32) + 1
    }

    /// A fact about a key is due to a peer.
    pub(crate) fn mark(&mut self, peer: &RegionName, key: KeyRef, kind: FactKind) {
        let now = self.now;
        self.feed_mut(peer).mark(key, kind, now);
    }

    /// A position of a peer's feed that no fact will have.
    pub(crate) fn reserve_position(&mut self, peer: &RegionName) -> u64 {
        self.feed_mut(peer).reserve()
    }

    fn feed_mut(&mut self, peer: &RegionName) -> &mut Feed {
        Arc::make_mut(&mut self.feeds).get_or_insert_with(peer.clone(), Feed::default)
    }
}
