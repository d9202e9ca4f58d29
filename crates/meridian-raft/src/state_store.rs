//! The states of a process's groups as records by key, in one sled database.
//!
//! A node whose log leads to the state of its group starts from there, and not from the last snapshot
//! on disk. What is written each time is only what has changed since. Nodes of one group that are in
//! one process share the state: it is written by whoever is ahead, read once, and in memory once, as
//! far as it does not change. Nobody depends on it: one thread writes, in the background, and whatever
//! is missing, damaged or late comes from the log. sled wants one database for a process, for its I/O
//! threads are one pool. It is created with the first state: until then it would only cost memory.
//!
//! Layout: a tree for each group. A record's value is cut into pieces, because sled never syncs nor
//! deletes longer ones. Key: length of the record's key, that key, number of the piece. Value:
//! checksum of both, piece. The empty key has the [`Summary`]; while it is missing, the tree is being
//! written.

mod priority;

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

pub(crate) use self::priority::at_low_priority;
use crate::engine::disk::Life;
use crate::machine::ReadState;
use crate::record::{Covers, checksum, corrupt, decode_versioned, encode_versioned};
use crate::runtime::watch;
use crate::snapshot::Snapshot;

/// Length of a piece, at most.
const PIECE_BYTES: usize = 4000;
/// What is written at once, about. sled keeps several copies of it in memory.
const BATCH_BYTES: usize = 128 * 1024;
/// Enough for the pages of one batch. The state itself is in memory already, and is read from here
/// only once.
const CACHE_BYTES: u64 = 1024 * 1024;
/// How long a starting node waits for its state before it goes back to its log.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long the thread waits for one of before to close the database.
const LOCK_PATIENCE: Duration = Duration::from_secs(5);

/// See the module. Clones are the same database; it is closed some time after the last is gone.
#[derive(Clone)]
pub struct StateStore(mpsc::Sender<Job>);

impl fmt::Debug for StateStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StateStore")
    }
}

enum Job {
    Load {
        tree: String,
        read: ReadState,
        found: mpsc::Sender<Known>,
    },
    Save {
        tree: String,
        life: Life,
        newer: Arc<Snapshot>,
        ended: oneshot::Sender<io::Result<()>>,
    },
    Forget {
        tree: String,
    },
    /// Its sender is dropped when all earlier jobs are done.
    Flush(oneshot::Sender<()>),
}

/// What a tree holds, once this process has read or written it.
type Known = Arc<Mutex<Option<Saved>>>;

struct Saved {
    summary: Summary,
    snapshot: Arc<Snapshot>,
    /// Whether it belongs to a log that is open in this process, and so to all of this group. What a
    /// deleted group has left does not.
    is_ours: bool,
}

/// A state that is being read.
pub(crate) struct Loading(mpsc::Receiver<Known>);

impl Loading {
    /// The state, if it is whole and of the group to which this log belongs. Blocks.
    pub(crate) fn finish(self, life: Life) -> Option<Arc<Snapshot>> {
        let known = self.0.recv_timeout(PATIENCE).ok()?;
        let mut known = lock(&known);
        let saved = known.as_mut()?;
        saved.is_ours |= saved.summary.lives.contains(&life);
        saved.is_ours.then(|| Arc::clone(&saved.snapshot))
    }
}

fn lock(known: &Known) -> MutexGuard<'_, Option<Saved>> {
    known.lock().unwrap_or_else(PoisonError::into_inner)
}

/// What is written about a state when its tree is complete.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Summary {
    /// The logs that lead to the state.
    lives: BTreeSet<Life>,
    covers: Option<Covers>,
    /// How many pieces there are, and the sum of their checksums: one that is missing, or an old one
    /// in its place, would go unnoticed otherwise.
    pieces: u64,
    sum: u64,
}

impl StateStore {
    /// Uses the database in `directory`, in the background.
    ///
    /// # Errors
    /// No thread can be started.
    pub fn open(directory: &Path) -> io::Result<Self> {
        let (sender, jobs) = mpsc::channel();
        let directory = directory.to_owned();
        std::thread::Builder::new()
            .name("states".to_owned())
            .spawn(move || run(&directory, &jobs))?;
        Ok(Self(sender))
    }

    /// Begins to read the state of a group.
    pub(crate) fn load(&self, tree: &str, read: ReadState) -> Loading {
        let (found, loading) = mpsc::channel();
        let tree = tree.to_owned();
        // If the database is closed, so is the channel.
        let _ = self.0.send(Job::Load { tree, read, found });
        Loading(loading)
    }

    /// Drops the state of a group whose logs are replaced. The new logs repeat the IDs of the old
    /// entries, so the old state would look like one of theirs.
    pub(crate) fn forget(&self, tree: &str) {
        let tree = tree.to_owned();
        // A closed database gives no state to anybody.
        let _ = self.0.send(Job::Forget { tree });
    }

    /// Puts a state in the place of the one saved before, unless that is as new. It is of the group
    /// to which the log `life` belongs.
    pub(crate) async fn save(
        &self,
        tree: &str,
        life: Life,
        newer: Arc<Snapshot>,
    ) -> io::Result<()> {
        let (ended, end) = oneshot::channel();
        let gone = || io::Error::other("the state database is closed");
        let job = Job::Save {
            tree: tree.to_owned(),
            life,
            newer,
            ended,
        };
        self.0.send(job).map_err(|_| gone())?;
        end.await.map_err(|_| gone())?
    }

    /// Waits for the saves that have begun. A process that exits during a large one leaves no usable
    /// state, and its next start has to replay the log.
    pub async fn flush(&self) {
        let (sender, dropped) = oneshot::channel();
        // A closed database drops the job at once.
        let _ = self.0.send(Job::Flush(sender));
        let _ = dropped.await;
    }

    /// Saves each newest snapshot, if the one before is saved.
    pub(crate) async fn follow(
        &self,
        tree: &str,
        life: Life,
        mut newest: watch::Receiver<Option<Arc<Snapshot>>>,
    ) {
        while newest.changed().await.is_ok() {
            let Some(newer) = newest.borrow_and_update().clone() else {
                continue;
            };
            if let Err(error) = self.save(tree, life, newer).await {
                tracing::warn!(%error, tree, "saving a state");
            }
        }
    }
}

fn run(directory: &Path, jobs: &mpsc::Receiver<Job>) {
    let mut jobs = jobs.iter().peekable();
    // Where there is no database, nothing is to be loaded or forgotten. Who asks gets no answer.
    let is_new = !directory.exists();
    let needs_none = |job: &Job| is_new && !matches!(job, Job::Save { .. });
    while jobs.next_if(needs_none).is_some() {}
    if jobs.peek().is_none() {
        return;
    }
    let db = match open(directory) {
        Ok(db) => db,
        Err(error) => {
            tracing::warn!(
                error = format!("{error:#}"),
                "the state database is unavailable: nodes will start by replaying their logs"
            );
            return;
        }
    };
    let mut trees: HashMap<String, Known> = HashMap::new();
    for job in jobs {
        match job {
            Job::Load { tree, read, found } => {
                let known = Arc::clone(trees.entry(tree.clone()).or_default());
                let db = db.clone();
                // Groups start side by side.
                std::thread::spawn(move || {
                    let mut saved = lock(&known);
                    if saved.is_none() {
                        *saved = load(&db, &tree, read).unwrap_or_else(|error| {
                            tracing::warn!(%error, tree, "a saved state is corrupt: rebuilding it from the log");
                            None
                        });
                    }
                    drop(saved);
                    // Who asked may have gone back to its log.
                    let _ = found.send(known);
                });
            }
            Job::Save {
                tree,
                life,
                newer,
                ended,
            } => {
                let known = Arc::clone(trees.entry(tree.clone()).or_default());
                let mut saved = lock(&known);
                let earlier = saved.take();
                let result = at_low_priority(|| save(&db, &tree, life, earlier, newer));
                let _ = ended.send(result.map(|newer| *saved = Some(newer)));
            }
            Job::Forget { tree } => {
                trees.remove(&tree);
                // If this fails, the tree still names only the old logs, and is not used.
                if let Err(error) = db.open_tree(&tree).and_then(|it| it.clear()) {
                    tracing::warn!(%error, tree, "removing a state");
                }
            }
            Job::Flush(sender) => drop(sender),
        }
    }
}

/// A database that cannot be opened is of no use, and holds nothing that is not elsewhere.
fn open(directory: &Path) -> anyhow::Result<sled::Db> {
    let config = sled::Config::new()
        .path(directory)
        .cache_capacity(CACHE_BYTES)
        .flush_every_ms(None);
    let deadline = Instant::now() + LOCK_PATIENCE;
    loop {
        match config.open() {
            // sled reports its lock only in words.
            Err(error)
                if error.to_string().contains("could not acquire lock")
                    && Instant::now() < deadline =>
            {
                std::thread::sleep(LOCK_PATIENCE / 500);
            }
            Err(error @ (sled::Error::Corruption { .. } | sled::Error::Unsupported(_))) => {
                tracing::warn!(%error, "the state database is corrupt: recreating it");
                std::fs::remove_dir_all(directory)?;
            }
            opened => return opened.with_context(|| format!("opening {}", directory.display())),
        }
    }
}

fn load(db: &sled::Db, tree: &str, read: ReadState) -> io::Result<Option<Saved>> {
    let tree = db.open_tree(tree)?;
    let Some(summary) = tree.get([])? else {
        return Ok(None);
    };
    let summary: Summary = decode_versioned(&summary)?;
    let Some(covers) = summary.covers.clone() else {
        return Ok(None);
    };
    let (mut pieces, mut sum) = (0, 0_u64);
    let mut records: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
    for item in tree.range([0]..) {
        let (key, piece) = item?;
        let damaged = || corrupt("part of a record is corrupt or missing");
        let (of, number, part) = read_piece(&key, &piece).ok_or_else(damaged)?;
        // The pieces of a record follow each other.
        match records.last_mut().filter(|(key, _)| key == of) {
            None if number == 0 => records.push((of.to_vec(), part.to_vec())),
            Some((_, value)) if value.len() == usize::from(number) * PIECE_BYTES => {
                value.extend_from_slice(part);
            }
            _ => return Err(damaged()),
        }
        pieces += 1;
        sum = sum.wrapping_add(checksum_in(&piece));
    }
    if (pieces, sum) != (summary.pieces, summary.sum) {
        return Err(corrupt("records are missing or outdated"));
    }
    // Their lengths come first in the tree's keys.
    records.sort_unstable();
    let records = records
        .into_iter()
        .map(|(key, value)| (key.into(), value.into()));
    let snapshot = Snapshot::read(covers.into_meta()?, &records.collect::<Vec<_>>(), read)?;
    Ok(Some(Saved {
        summary,
        snapshot,
        is_ours: false,
    }))
}

/// Writes what has changed since `earlier`, which the tree holds; all, if that is not known.
fn save(
    db: &sled::Db,
    tree: &str,
    life: Life,
    earlier: Option<Saved>,
    newer: Arc<Snapshot>,
) -> io::Result<Saved> {
    let tree = db.open_tree(tree)?;
    let earlier = earlier.filter(|it| it.is_ours);
    if earlier.is_none() {
        tree.clear()?;
    }
    let (summary, earlier) = earlier.map(|it| (it.summary, it.snapshot)).unzip();
    let mut writing = Writing {
        tree: &tree,
        summary: summary.unwrap_or_default(),
        batch: sled::Batch::default(),
        bytes: 0,
        error: None,
    };
    let snapshot = match earlier {
        // Another node was quicker.
        Some(earlier) if earlier.meta.last_log_id >= newer.meta.last_log_id => earlier,
        earlier => {
            let earlier = earlier.as_ref().map(|it| &*it.state);
            newer.state.changed_records(earlier, &mut |key, value| {
                writing.put(&key, value.as_deref())
            });
            newer
        }
    };
    writing.summary.lives.insert(life);
    writing.summary.covers = Some((&snapshot.meta).into());
    let summary = writing.finish()?;
    db.flush()?;
    Ok(Saved {
        summary,
        snapshot,
        is_ours: true,
    })
}

/// Changes on their way into a tree.
struct Writing<'a> {
    tree: &'a sled::Tree,
    summary: Summary,
    batch: sled::Batch,
    /// Length of the batch.
    bytes: usize,
    error: Option<sled::Error>,
}

impl Writing<'_> {
    /// Puts a record in the place of the one with its key, or takes that away.
    fn put(&mut self, key: &[u8], value: Option<&[u8]>) {
        if self.error.is_none()
            && let Err(error) = self.try_put(key, value)
        {
            self.error = Some(error);
        }
    }

    fn try_put(&mut self, key: &[u8], value: Option<&[u8]>) -> sled::Result<()> {
        let mut number = 0;
        while let Some(old) = self.tree.get(piece_key(key, number))? {
            self.summary.pieces -= 1;
            self.summary.sum = self.summary.sum.wrapping_sub(checksum_in(&old));
            self.batch.remove(piece_key(key, number));
            number += 1;
        }
        let pieces = value.map(|value| match value {
            [] => vec![value],
            _ => value.chunks(PIECE_BYTES).collect(),
        });
        for (number, part) in (0..).zip(pieces.into_iter().flatten()) {
            let key = piece_key(key, number);
            let piece = [&checksum([&key, part]).to_be_bytes()[..], part].concat();
            self.summary.pieces += 1;
            self.summary.sum = self.summary.sum.wrapping_add(checksum_in(&piece));
            self.bytes += key.len() + piece.len();
            self.batch.insert(key, piece);
        }
        if self.bytes >= BATCH_BYTES {
            // What follows may never come.
            self.batch.remove(&[]);
            self.apply()?;
        }
        Ok(())
    }

    fn apply(&mut self) -> sled::Result<()> {
        self.bytes = 0;
        self.tree.apply_batch(std::mem::take(&mut self.batch))
    }

    fn finish(mut self) -> io::Result<Summary> {
        if let Some(error) = self.error {
            return Err(error.into());
        }
        self.batch.insert(&[], encode_versioned(&self.summary));
        self.apply()?;
        Ok(self.summary)
    }
}

fn piece_key(key: &[u8], number: u16) -> Vec<u8> {
    let length = u16::try_from(key.len()).expect("a record's key is short");
    [&length.to_be_bytes()[..], key, &number.to_be_bytes()].concat()
}

/// The parts of a piece's key, and the piece without its checksum, which must be right.
fn read_piece<'a>(key: &'a [u8], piece: &'a [u8]) -> Option<(&'a [u8], u16, &'a [u8])> {
    let (length, rest) = key.split_first_chunk()?;
    let (of, number) = rest.split_last_chunk()?;
    let (found, part) = piece.split_first_chunk()?;
    let sound = u32::from_be_bytes(*found) == checksum([key, part])
        && usize::from(u16::from_be_bytes(*length)) == of.len();
    sound.then(|| (of, u16::from_be_bytes(*number), part))
}

/// The checksum that a piece begins with.
fn checksum_in(piece: &[u8]) -> u64 {
    let checksum = piece.first_chunk().map_or(0, |it| u32::from_be_bytes(*it));
    checksum.into()
}

#[cfg(test)]
mod tests;
