//! The model of one region's Raft group: an agreed log, and three nodes that have applied more or
//! less of it.
//!
//! What Raft promises always holds: there is one log, and a committed entry stays committed. What
//! Raft leaves open is drawn from the seed: who leads, who believes that it leads, how far a node
//! has applied the log, and what happens to a proposal without an answer.

use std::collections::VecDeque;
use std::sync::Arc;

use meridian_chaos::Condition;
use meridian_crypto::{ClusterSecret, RootKey, Vault};
use meridian_kms::{Change, Entry, Region, RegionName, Timestamp};

use crate::dice::{Dice, Stream};
use crate::event::Origin;
use crate::node::Node;
use crate::raft_log::RaftLog;

/// Nodes of each region.
pub const NODES: usize = 3;

/// Virtual time begins at 2026-01-01T00:00:00Z.
pub const START: Timestamp = Timestamp(1_767_225_600_000);

/// A follower hears of a commit within this time, in milliseconds.
const FOLLOW_MS_MAX: i64 = 1_000;

/// Entries that compaction keeps around those in use. It exceeds the distance between two snapshots,
/// and how far a planted bug goes back.
const COMPACTION_MARGIN: usize = 64;

/// A proposal that has not been committed.
pub struct Proposal {
    /// Names it.
    pub id: u64,
    /// What was proposed.
    pub entry: Entry,
    /// Who waits for it.
    pub origin: Origin,
    /// Whether the proposer will hear of the commit.
    pub answered: bool,
}

/// One region.
pub struct Group {
    pub name: RegionName,
    /// Its secrets.
    pub vault: Vault,
    /// The randomness of its nodes.
    pub entropy: Dice,
    /// The agreed log.
    pub log: RaftLog,
    /// When each entry was committed, in virtual milliseconds.
    pub committed_ms: Vec<i64>,
    pub nodes: Vec<Node>,
    /// The node that leads.
    pub leader: Option<usize>,
    /// Counts its leaders.
    pub term: u32,
    /// What the leader has proposed and not committed, in order.
    pub pending: VecDeque<Proposal>,
    /// When the last pending proposal commits, in virtual milliseconds.
    pub last_commit_ms: i64,
    /// Whether an election has been planned.
    pub electing: bool,
    /// Changes of what is wrong inside this region, and of its leader.
    pub disturbances: u64,
    /// Entries between two snapshots of a node.
    pub snapshot_every: usize,
}

impl Group {
    /// A region without keys, led by its first node.
    pub fn new(index: usize, name: RegionName, regions: usize, seed: u64) -> Group {
        let number = index as u8 + 1;
        let root = RootKey::from_bytes(&[number; 32]).expect("32 bytes are a root key");
        let cluster = ClusterSecret::from_bytes(&[99; 32]).expect("32 bytes are a secret");
        let mut entropy = Dice::new(seed, Stream::Region(index));
        let snapshot_every = 8 + entropy.index(40);
        let mut nodes: Vec<Node> = (0..NODES).map(|_| Node::new(regions)).collect();
        nodes[0].leads = true;
        Group {
            vault: Vault::new(name.as_str(), root, cluster),
            entropy,
            log: RaftLog::new(Region::new(name.clone())),
            committed_ms: Vec::new(),
            nodes,
            leader: Some(0),
            term: 1,
            pending: VecDeque::new(),
            last_commit_ms: 0,
            electing: false,
            disturbances: 0,
            snapshot_every,
            name,
        }
    }

    /// What the region has agreed on.
    pub fn agreed(&self) -> &Region {
        self.log.state(self.log.len())
    }

    /// What a node has applied.
    pub fn view(&self, node: usize) -> &Arc<Region> {
        let it = &self.nodes[node];
        it.own
            .as_ref()
            .unwrap_or_else(|| self.log.state(it.applied))
    }

    /// A view as a read at a node sees it: moved to the node's clock if something
    /// fell due since.
    pub fn at_clock(&self, node: usize, view: &Arc<Region>, now_ms: i64) -> Arc<Region> {
        let mut view = Arc::clone(view);
        let now = self.clock(node, now_ms);
        if view.is_due(now) {
            Arc::make_mut(&mut view).advance_to(now);
        }
        view
    }

    /// A node's clock: its machine's, moved by what the region has agreed on.
    pub fn clock(&self, node: usize, now_ms: i64) -> Timestamp {
        let it = &self.nodes[node];
        let machine_ms = if it.condition.clock_frozen {
            it.clock_stopped_at_ms
        } else {
            now_ms
        };
        let own = START
            .plus_ms(machine_ms)
            .plus_ms(it.condition.clock_skew_ms);
        let mut clock = it.clock.get();
        let now = clock.now(self.view(node), own);
        it.clock.set(clock);
        now
    }

    /// Can two nodes talk to each other, or one to itself?
    pub fn reach(&self, one: usize, other: usize) -> bool {
        let works = |node: usize| {
            let it = self.nodes[node].condition;
            !it.down && !it.paused
        };
        let cut = |node: usize| self.nodes[node].condition.cut;
        works(one) && works(other) && (one == other || !cut(one) && !cut(other))
    }

    /// Can a node reach a majority, itself included?
    pub fn has_majority(&self, node: usize) -> bool {
        (0..NODES).filter(|other| self.reach(node, *other)).count() > NODES / 2
    }

    /// How much later an entry of this leader is durable on a majority because
    /// disks are slow, in milliseconds.
    pub fn disks_ms(&self, leader: usize) -> i64 {
        let reached = (0..NODES).filter(|node| self.reach(leader, *node));
        let mut delays: Vec<u64> = reached
            .map(|node| self.nodes[node].condition.disk_delay_ms)
            .collect();
        delays.sort_unstable();
        let majority = delays.get(NODES / 2).or(delays.last());
        majority.map_or(0, |ms| i64::try_from(*ms).unwrap_or(i64::MAX / 4))
    }

    /// Can the group lose this node's disk: do all others hold what it agreed
    /// on?
    pub fn can_spare(&self, node: usize) -> bool {
        let holds = |(index, it): (usize, &Node)| {
            index == node || !it.condition.down && it.stored == self.log.len()
        };
        self.nodes.iter().enumerate().all(holds)
    }

    /// Is this node the leader, and able to commit and to confirm that it leads?
    pub fn is_effective_leader(&self, node: usize) -> bool {
        self.leader == Some(node) && self.nodes[node].leads && self.has_majority(node)
    }

    /// Is nothing wrong inside this region?
    pub fn is_sound(&self) -> bool {
        let Some(leader) = self.leader else {
            return false;
        };
        let sound = |(index, node): (usize, &Node)| {
            node.condition == Condition::default()
                && node.knows == Some(leader)
                && node.leads == (index == leader)
        };
        self.nodes.iter().enumerate().all(sound)
    }

    /// An entry with a node's clock.
    pub fn entry(&self, node: usize, now_ms: i64, change: Change) -> Entry {
        Entry::new(self.clock(node, now_ms), self.term, change)
    }

    /// Goes back to the log as it was at this length.
    pub fn truncate(&mut self, length: usize) {
        self.log.truncate(length);
        self.committed_ms.truncate(length);
        for node in &mut self.nodes {
            node.applied = node.applied.min(length);
            node.stored = node.stored.min(length);
            node.snapshot = node.snapshot.min(length);
        }
    }

    /// Frees the entries that no node needs, and that no restore to `oldest_restore_ms` or later needs.
    pub fn compact(&mut self, oldest_restore_ms: i64) {
        let before_ms = oldest_restore_ms.saturating_sub(FOLLOW_MS_MAX);
        let index = self.committed_ms.partition_point(|ms| *ms < before_ms);
        let in_use = self.nodes.iter().map(|node| {
            let oldest = node.snapshot.min(node.past.oldest().unwrap_or(usize::MAX));
            oldest.saturating_sub(COMPACTION_MARGIN)..=node.applied + COMPACTION_MARGIN
        });
        let in_use: Vec<_> = in_use.collect();
        self.log
            .compact(index.saturating_sub(COMPACTION_MARGIN), &in_use);
        // States that share their memory are compared without reading every key.
        for node in 0..NODES {
            if self.nodes[node].own.is_some() && self.compare(node).is_ok() {
                self.nodes[node].own = Some(self.log.state(self.nodes[node].applied).clone());
            }
        }
    }

    /// Brings a restarted node's own state to where it has applied: from its
    /// snapshot, by the log as it is stored.
    ///
    /// # Errors
    /// Words about what cannot be read back, or came out differently.
    pub fn replay(&mut self, node: usize, skips: bool) -> Result<(), String> {
        let it = &self.nodes[node];
        let (snapshot, applied) = (it.snapshot, it.applied);
        let records = self.log.state(snapshot).records().into_iter();
        let mut region = Region::from_records(records).map_err(|error| error.to_string())?;
        let skipped = usize::from(skips && applied > snapshot);
        for index in snapshot + skipped + 1..=applied {
            let entry = self.log.entry(index);
            let entry = Entry::decode(&entry.encode()).map_err(|error| error.to_string())?;
            region.apply(&entry);
        }
        self.nodes[node].own = Some(Arc::new(region));
        self.compare(node)
    }

    /// Applies everything up to `index` at a node.
    ///
    /// # Errors
    /// Words about a restarted node whose state differs from the others'.
    pub fn apply_until(&mut self, node: usize, index: usize) -> Result<(), String> {
        let it = &mut self.nodes[node];
        if index <= it.applied {
            return Ok(());
        }
        if !self.log.has_all_after(it.applied) {
            // The node installs the leader's snapshot.
            it.own = None;
        }
        if let Some(own) = &mut it.own {
            let own = Arc::make_mut(own);
            for next in it.applied + 1..=index {
                own.apply(self.log.entry(next));
            }
        }
        it.applied = index;
        it.stored = it.stored.max(index);
        if index - it.snapshot >= self.snapshot_every {
            it.snapshot = index;
            return self.compare(node);
        }
        Ok(())
    }

    /// One state per index: what a restarted node came to is what the others
    /// have.
    pub fn compare(&self, node: usize) -> Result<(), String> {
        let it = &self.nodes[node];
        let Some(own) = &it.own else { return Ok(()) };
        let agreed = self.log.state(it.applied);
        if own == agreed && own.next_deadline() == agreed.next_deadline() {
            return Ok(());
        }
        Err(format!(
            "node {} of {} reached a different state at log index {}",
            node + 1,
            self.name,
            it.applied
        ))
    }
}
