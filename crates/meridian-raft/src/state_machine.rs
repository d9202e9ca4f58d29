//! The machine as openraft sees it: applies in batches, answers proposers, takes and installs
//! snapshots, and says when a snapshot is due.

use std::io;
use std::sync::{Arc, Mutex};

use futures::{Stream, StreamExt};
use openraft::OptionalSend;
use openraft::storage::{ApplyResponder, EntryResponder, RaftSnapshotBuilder, RaftStateMachine};

use crate::Compaction;
use crate::identity::Identity;
use crate::machine::AnyMachine;
use crate::runtime::{blocking, watch};
use crate::snapshot::{Image, Snapshot};
use crate::snapshots::Snapshots;
use crate::types::{
    Data, LogId, Payload, Reply, SnapshotMeta, StoredMembership, Types, entry_bytes,
};

/// Entries handed to the machine at once, at most: proposers of the first are not kept waiting
/// for a long catch-up.
const BATCH_ENTRIES: usize = 1024;

type SnapshotOf = openraft::type_config::alias::SnapshotOf<Types, Image>;

pub(crate) struct StateMachine {
    /// Locked by nobody else; the mutex only makes it shareable.
    machine: Mutex<Box<dyn AnyMachine>>,
    last_applied: Option<LogId>,
    membership: StoredMembership,
    applied: watch::Sender<u64>,
    snapshots: Arc<Snapshots>,
    compaction: Compaction,
    /// Applied since the last snapshot was taken.
    since: Since,
    /// Whether a snapshot is due. Stays so until one is begun: openraft drops a
    /// request that comes while it builds the one before.
    due: watch::Sender<bool>,
    identity: Arc<Identity>,
}

#[derive(Default)]
struct Since {
    bytes: u64,
    entries: u64,
}

impl StateMachine {
    /// A machine that goes on from the newest snapshot. `applied` is told the index of every entry
    /// applied, `due` whether a snapshot should be taken.
    pub(crate) fn new(
        mut machine: Box<dyn AnyMachine>,
        applied: watch::Sender<u64>,
        snapshots: Arc<Snapshots>,
        compaction: Compaction,
        due: watch::Sender<bool>,
        identity: Arc<Identity>,
    ) -> Self {
        let start = snapshots.newest().borrow().clone();
        if let Some(start) = &start {
            machine.restore(&*start.state);
            applied.send_replace(start.meta.last_log_id.map_or(0, |id| id.index));
        }
        let meta = start.map(|start| start.meta.clone()).unwrap_or_default();
        Self {
            machine: Mutex::new(machine),
            last_applied: meta.last_log_id,
            membership: meta.last_membership,
            applied,
            snapshots,
            compaction,
            since: Since::default(),
            due,
            identity,
        }
    }

    fn machine(&mut self) -> &mut dyn AnyMachine {
        self.machine
            .get_mut()
            .expect("a panic of the machine is caught")
            .as_mut()
    }

    /// The state as it is now.
    pub(crate) fn snapshot(&mut self) -> Arc<Snapshot> {
        let meta = SnapshotMeta {
            last_log_id: self.last_applied,
            last_membership: self.membership.clone(),
        };
        let state = self.machine().state();
        Arc::new(Snapshot { meta, state })
    }

    fn publish(&self) {
        let index = self.last_applied.map_or(0, |id| id.index);
        self.applied.send_replace(index);
    }

    fn update_due(&self) {
        let due = self.compaction.is_due(self.since.bytes, self.since.entries);
        self.due
            .send_if_modified(|was| std::mem::replace(was, due) != due);
    }

    /// Applies one batch and answers those who proposed it.
    fn apply_batch(&mut self, batch: Vec<EntryResponder<Types>>) -> io::Result<()> {
        let mut entries = Vec::with_capacity(batch.len());
        let mut wanted = Vec::with_capacity(batch.len());
        let mut answers = Vec::with_capacity(batch.len());
        for (entry, responder) in batch {
            self.last_applied = Some(entry.log_id);
            self.since.bytes += entry_bytes(&entry);
            self.since.entries += 1;
            let ours = match entry.payload {
                Payload::Blank | Payload::Normal(Data::Group(_)) => false,
                Payload::Normal(Data::Machine(data)) => {
                    entries.push((entry.log_id.index, data));
                    wanted.push(responder.is_some());
                    true
                }
                Payload::Membership(membership) => {
                    self.membership = StoredMembership::new(Some(entry.log_id), membership);
                    false
                }
            };
            answers.push((ours, responder));
        }
        let replies = match entries.is_empty() {
            true => Vec::new(),
            false => self
                .machine()
                .apply(entries, &wanted)
                .map_err(io::Error::other)?,
        };
        self.publish();
        let mut replies = replies.into_iter();
        for (ours, responder) in answers {
            let reply = if ours { replies.next() } else { None };
            if let Some(responder) = responder {
                ApplyResponder::send(responder, reply.unwrap_or(Reply(None)));
            }
        }
        Ok(())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = Image;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.last_applied, self.membership.clone()))
    }

    async fn apply<Strm>(&mut self, entries: Strm) -> io::Result<()>
    where
        Strm: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        // The entries come from memory: a chunk is full, or the last.
        let mut chunks = entries.chunks(BATCH_ENTRIES);
        while let Some(chunk) = chunks.next().await {
            let batch = chunk.into_iter().collect::<io::Result<Vec<_>>>()?;
            for (entry, _) in &batch {
                if let Payload::Normal(Data::Group(id)) = entry.payload {
                    self.identity.adopt(id).await?;
                }
            }
            self.apply_batch(batch)?;
        }
        self.update_due();
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        self.since = Since::default();
        self.update_due();
        let snapshot = self.snapshot();
        self.snapshots.keep(Arc::clone(&snapshot));
        Builder(snapshot)
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, image: Image) -> io::Result<()> {
        let (read, snapshots) = (self.machine().reader(), Arc::clone(&self.snapshots));
        let expected = meta.clone();
        let snapshot = blocking(move || {
            let spelt = match image {
                Image::Own(snapshot) => return Ok(snapshot),
                Image::Received(spelt) if spelt.meta == expected => spelt,
                Image::Received(_) => {
                    return Err(io::Error::other("the snapshot does not match its metadata"));
                }
            };
            let state = read(&spelt.records).map_err(io::Error::other)?;
            snapshots.write(expected.last_log_id, &spelt.bytes)?;
            let meta = expected;
            Ok(Arc::new(Snapshot { meta, state }))
        });
        let snapshot = snapshot.await?;
        self.machine().restore(&*snapshot.state);
        self.snapshots.keep(snapshot);
        self.last_applied = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        self.since = Since::default();
        self.update_due();
        self.publish();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf>> {
        let newest = self.snapshots.newest().borrow().clone();
        Ok(newest.map(of))
    }
}

fn of(snapshot: Arc<Snapshot>) -> SnapshotOf {
    openraft::storage::Snapshot {
        meta: snapshot.meta.clone(),
        snapshot: Image::Own(snapshot),
    }
}

/// Has what openraft waits for: a snapshot is there as soon as it is taken.
pub(crate) struct Builder(Arc<Snapshot>);

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = Image;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf> {
        Ok(of(Arc::clone(&self.0)))
    }
}
