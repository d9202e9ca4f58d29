//! Where a node keeps its log: segment files on a disk, or memory.
//!
//! openraft reads the log from memory (`log_store.rs`). An engine is read once, when a node starts,
//! and from then on only written, by one thread (`writer.rs`).

use std::collections::VecDeque;
use std::io;

use crate::GroupId;
use crate::record::corrupt;
use crate::types::{Entry, LogId, Vote};

pub(crate) mod disk;
pub(crate) mod memory;

/// One step of what the store remembers. Steps are written in the order they were made.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Change {
    /// Swear to a candidate or leader.
    Vote(Vote),
    /// Remember how far the log is known to be committed. A hint: an older one does no harm.
    Committed(Option<LogId>),
    /// Add entries, each one index after the last.
    Append(Vec<Entry>),
    /// Forget the entries from this index on.
    Truncate(u64),
    /// Forget the entries up to and including this one; the next entry may follow it.
    Purge(LogId),
    /// Remember whether the node still lacks entries that it may once have acknowledged.
    CatchingUp(bool),
    /// Remember which group the log belongs to.
    Group(GroupId),
}

/// All a store remembers.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Stored {
    pub(crate) vote: Option<Vote>,
    pub(crate) committed: Option<LogId>,
    pub(crate) purged: Option<LogId>,
    pub(crate) catching_up: bool,
    pub(crate) group: Option<GroupId>,
    /// In order of index, without a gap, all after `purged`.
    pub(crate) entries: VecDeque<Entry>,
}

impl Stored {
    /// Takes one more step.
    pub(crate) fn apply(&mut self, change: Change) -> io::Result<()> {
        match change {
            Change::Vote(vote) => self.vote = Some(vote),
            Change::Committed(committed) => self.committed = committed,
            Change::CatchingUp(catching_up) => self.catching_up = catching_up,
            Change::Group(id) => self.group = Some(id),
            Change::Append(entries) => {
                for entry in entries {
                    if let Some(last) = self.entries.back()
                        && entry.log_id.index != last.log_id.index + 1
                    {
                        return Err(corrupt(format!(
                            "entry {} of the log follows entry {}",
                            entry.log_id.index, last.log_id.index
                        )));
                    }
                    self.entries.push_back(entry);
                }
            }
            Change::Truncate(from) => {
                let kept = self.entries.partition_point(|it| it.log_id.index < from);
                self.entries.truncate(kept);
            }
            Change::Purge(upto) => {
                let gone = self
                    .entries
                    .partition_point(|it| it.log_id.index <= upto.index);
                self.entries.drain(..gone);
                self.purged = self.purged.max(Some(upto));
            }
        }
        Ok(())
    }

    /// Forgets a candidacy of `node_id` whose log is empty. Founding a group writes a vote and then
    /// the first entry; if only the vote was written, nobody was told of it, and with it alone
    /// openraft would take the group for founded.
    pub(crate) fn forget_unsent_vote(&mut self, node_id: u64) {
        let own = |vote: &Vote| !vote.committed && vote.leader_id.node_id == node_id;
        if self.entries.is_empty() && self.purged.is_none() && self.vote.as_ref().is_some_and(own) {
            self.vote = None;
        }
    }
}

/// Whether a write failed for lack of room, so that it may be tried again.
pub(crate) fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

/// A place to keep [`Stored`].
pub(crate) trait Engine: Send + 'static {
    /// Writes all the changes or none. They survive a power cut only after [`sync`](Engine::sync).
    fn write(&mut self, changes: &[Change]) -> io::Result<()>;

    /// Makes everything written durable.
    fn sync(&mut self) -> io::Result<()>;

    /// How much it can write without taking more space from its volume.
    fn allocated_bytes(&self) -> u64 {
        u64::MAX
    }
}
