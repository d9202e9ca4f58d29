//! Records the calls of clients, their answers, and what the regions agree on, as a history for the
//! judge.
//!
//! All nodes of a process share one recorder, so all events have one order. The first node that
//! applies an entry writes it, before it shows the new state to anybody. So everything that follows
//! from an entry comes later in the file.
//!
//! If every node has a process of its own, each writes its part, and [`merge_parts`] makes one
//! history of them.
//!
//! No secret is written. Plaintexts are keyed hashes, under a key that is gone when the process
//! ends; in parts, the key is derived from the cluster's secret. Material is written by its ID.

mod agreed;
mod call_style;
pub mod fault_events;
mod fault_tracker;
mod journal;
mod known_ciphertexts;
pub mod merge;
mod merged_history;
pub mod open_call;
mod open_waits;
mod outcomes;
mod part;
mod proposals;
pub mod reading;
pub mod request_facts;
mod resets;
mod waits;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard};

use bytes::Bytes;
use meridian_chaos::Fault;
use meridian_crypto::{ClusterSecret, Fingerprints, OsEntropy};
use meridian_judge::Verdict;
use meridian_judge::history::HistoryEvent;
use meridian_judge::record::judge_stream;
use meridian_kms::Fact;
use meridian_kms::{AccountId, Caller, CommitResult, Region, RegionName};
use tokio::sync::watch;

use crate::recorder::agreed::{AgreedRegion, EntryStatus};
use crate::recorder::journal::Journal;
use crate::recorder::known_ciphertexts::{KnownCiphertext, KnownCiphertexts};
use crate::recorder::part::{Header, Note};
use crate::recorder::proposals::Proposals;
use crate::time::emulated_clock::EmulatedClock;

/// Writes the history of a cluster that runs in this process, or the part of it
/// that one node sees.
pub struct Recorder {
    /// If `state` is locked too, it is locked first.
    regions: RwLock<Vec<RegionName>>,
    /// The one node whose part it is.
    only: Option<(RegionName, u64)>,
    fingerprints: Arc<Fingerprints>,
    state: Mutex<State>,
    committed: watch::Sender<()>,
}

/// What is known so far.
struct State {
    journal: Journal,
    calls: u64,
    /// Calls under way, by the ID of their request.
    open: BTreeMap<String, u64>,
    /// The material that calls under way bring, by a number of its bytes.
    imported: BTreeMap<u64, u64>,
    /// Numbers of clients, by account and principal.
    clients: BTreeMap<(AccountId, String), usize>,
    /// What each region has agreed on.
    agreed: Vec<AgreedRegion>,
    proposals: Proposals,
    known_ciphertexts: KnownCiphertexts,
    /// The faults that the history has as active, by their IDs.
    faults: BTreeMap<String, Fault>,
    /// Set during a run of the harness.
    waits: Option<open_waits::Waits>,
}

impl Recorder {
    /// Begins a history of these regions, which have not agreed on anything
    /// yet, in a file; what the file held is lost.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn create(
        file: &Path,
        regions: &[RegionName],
        clock: &EmulatedClock,
    ) -> std::io::Result<Recorder> {
        let fingerprints = Fingerprints::new(&mut OsEntropy);
        let journal = Journal::create(file, regions, clock)?;
        Ok(Recorder::new(
            journal,
            regions,
            None,
            Arc::new(fingerprints),
        ))
    }

    /// Begins the part that a node sees which has its process to itself, in a
    /// directory that all nodes of the cluster may share.
    ///
    /// # Errors
    /// No file can be written there.
    ///
    /// # Panics
    /// For a region that is not among the regions.
    pub fn create_part(
        directory: &Path,
        regions: &[RegionName],
        (region, node): (&RegionName, u64),
        secret: &ClusterSecret,
        clock: &EmulatedClock,
    ) -> std::io::Result<Recorder> {
        let only = Some((region.clone(), node));
        let region = place(regions, region);
        let header = Header::new(regions, region, number(node));
        let journal = Journal::create_part(directory, &header, clock)?;
        let fingerprints = Fingerprints::of_cluster(secret);
        Ok(Recorder::new(
            journal,
            regions,
            only,
            Arc::new(fingerprints),
        ))
    }

    fn new(
        journal: Journal,
        regions: &[RegionName],
        only: Option<(RegionName, u64)>,
        fingerprints: Arc<Fingerprints>,
    ) -> Recorder {
        let agreed = regions.iter().map(|name| AgreedRegion::new(name.clone()));
        let state = State {
            journal,
            calls: 0,
            open: BTreeMap::new(),
            imported: BTreeMap::new(),
            clients: BTreeMap::new(),
            agreed: agreed.collect(),
            proposals: Proposals::default(),
            known_ciphertexts: KnownCiphertexts::default(),
            faults: BTreeMap::new(),
            waits: None,
        };
        Recorder {
            regions: RwLock::new(regions.to_vec()),
            only,
            fingerprints,
            state: Mutex::new(state),
            committed: watch::Sender::new(()),
        }
    }

    /// Whether it writes the part of one node, which cannot be judged alone.
    pub fn is_part(&self) -> bool {
        self.state().journal.is_part()
    }

    /// The regions, in the order in which the history counts them.
    pub fn regions(&self) -> RwLockReadGuard<'_, Vec<RegionName>> {
        self.regions.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// A region is about to start. Nothing happens if the history has it already.
    pub fn add_region(&self, name: &RegionName) {
        let mut state = self.state();
        let mut regions = self.regions.write().unwrap_or_else(PoisonError::into_inner);
        if regions.contains(name) {
            return;
        }
        regions.push(name.clone());
        state.agreed.push(AgreedRegion::new(name.clone()));
        let (at_ms, name) = (state.journal.now_ms(), name.clone());
        state
            .journal
            .write(&HistoryEvent::RegionAdded { at_ms, name });
    }

    /// The place of a region in the history.
    ///
    /// # Panics
    /// For a region of another cluster.
    pub fn place(&self, region: &RegionName) -> usize {
        place(&self.regions(), region)
    }

    /// A node lost what it remembered, and is about to start again.
    pub fn node_restarts(&self, region: &RegionName, node: u64) {
        let region = self.place(region);
        let node = number(node);
        self.state()
            .journal
            .write(&HistoryEvent::Restarted { region, node });
    }

    /// A call brings these bytes to be imported.
    pub fn imports(&self, caller: &Caller, bytes: &[u8]) {
        let bytes = self.fingerprints.number(bytes);
        let mut state = self.state();
        if state.journal.is_part() {
            let request = caller.request_id.clone();
            state.journal.note(Note::Imports { request, bytes });
        } else if let Some(call) = state.open.get(&caller.request_id).copied() {
            state.imported.insert(call, bytes);
        }
    }

    /// A leader is about to propose what a call asks for.
    pub fn proposes(&self, caller: &Caller, entry: &Bytes) {
        let mut state = self.state();
        if state.journal.is_part() {
            state.journal.note(Note::Proposes {
                request: caller.request_id.clone(),
                entry: self.fingerprints.of(entry),
            });
        } else if let Some(call) = state.open.get(&caller.request_id).copied() {
            state.proposals.add(entry, call);
        }
    }

    /// The node was not the leader, so the entry is in no log.
    pub fn withdraws(&self, caller: &Caller, entry: &Bytes) {
        let mut state = self.state();
        if state.journal.is_part() {
            state.journal.note(Note::Withdraws {
                request: caller.request_id.clone(),
                entry: self.fingerprints.of(entry),
            });
        } else if let Some(call) = state.open.get(&caller.request_id).copied() {
            state.proposals.remove(entry, call);
        }
    }

    /// A node has applied an entry of its region's log.
    pub fn applied(
        &self,
        region: usize,
        index: u64,
        entry: &Bytes,
        (before, after): (&Region, &Region),
        outcome: &CommitResult,
    ) {
        let effect = matches!(outcome, CommitResult::Answered(Ok(_)));
        let mut state = self.state();
        if state.journal.is_part() {
            let due = after.feeds().values().filter(|feed| !feed.is_empty());
            state.journal.note(Note::Committed {
                index,
                entry: self.fingerprints.of(entry),
                effect,
                due: due.count(),
                saw: HistoryEvent::of_commit(0, region, before, after),
            });
            return;
        }
        let at_ms = state.journal.now_ms();
        let agreed = state.agreed[region].region().clone();
        let before = match state.agreed[region].applied(index, entry, after, at_ms) {
            EntryStatus::Known => return,
            EntryStatus::News => before,
            // The judge sees what is missing now.
            EntryStatus::Replaces => &agreed,
        };
        if let Some(call) = state.proposals.committed(entry) {
            let applied = HistoryEvent::Applied {
                at_ms,
                call,
                effect,
            };
            state.journal.write(&applied);
        }
        for seen in HistoryEvent::of_commit(at_ms, region, before, after) {
            state.journal.write(&seen);
            if let (HistoryEvent::Saw { key, .. }, Some(mut waits)) = (&seen, state.wait_log()) {
                waits.refresh_streams(|it| it.key == Some(key.key));
            }
        }
        drop(state);
        self.committed.send_replace(());
    }

    /// Facts of another region have arrived.
    pub fn told(&self, from: &RegionName, to: &RegionName, facts: &[Fact]) {
        let (from, to) = (self.place(from), self.place(to));
        let mut state = self.state();
        let at_ms = state.journal.now_ms();
        for fact in facts {
            state
                .journal
                .write(&HistoryEvent::of_fact(at_ms, from, to, fact, false));
        }
    }

    /// Records that everything has healed, if no region has anything left to send. The caller has
    /// checked that there are no faults.
    pub fn healed(&self) -> bool {
        let mut state = self.state();
        if !state.agreed.iter().all(|it| it.region().is_at_rest()) {
            return false;
        }
        let healed = HistoryEvent::Healed {
            at_ms: state.journal.now_ms(),
            due: vec![0; state.agreed.len()],
        };
        state.journal.write(&healed);
        true
    }

    /// Follows the commits of all regions.
    pub fn commits(&self) -> watch::Receiver<()> {
        self.committed.subscribe()
    }

    /// The ciphertexts that are kept, and how many of the run are not.
    pub fn ciphertexts(&self) -> (Vec<(Bytes, KnownCiphertext)>, u64) {
        self.state().known_ciphertexts.all()
    }

    /// Judges everything that was written so far, and counts its events. Blocks on the disk.
    ///
    /// # Errors
    /// It could not be written, or cannot be read.
    pub fn judge(&self) -> anyhow::Result<(Verdict, usize)> {
        let written = self.state().journal.written()?;
        Ok(judge_stream(|| written.open())?)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn place(regions: &[RegionName], region: &RegionName) -> usize {
    let place = regions.iter().position(|it| it == region);
    place.expect("a recorder is shared by nodes of the regions it was made for")
}

/// The number of a node in a history, which counts from zero.
fn number(node: u64) -> usize {
    usize::try_from(node.saturating_sub(1)).unwrap_or(usize::MAX)
}
