//! Starts a new group from a given state instead of an empty one.
//!
//! Every member gets the same snapshot, and a log that begins after it. A member that loses its
//! storage later is then sent the snapshot, as for any compacted log.

use std::io;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use crate::engine::disk::DiskEngine;
use crate::engine::{Change, Engine as _};
use crate::snapshot::Snapshot;
use crate::snapshots::Snapshots;
use crate::storage::LOG;
use crate::types::{LeaderId, LogId, Membership, SnapshotMeta, StoredMembership, Vote};
use crate::{GroupConfig, GroupId, Memory, State};

/// The index that the snapshot covers. From this index on, `catch_up.rs` takes a log for one that
/// has content.
pub(crate) const COVERS: u64 = 2;

/// The candidate in the vote of a restored node that has not voted yet. Node IDs start at 1.
pub(crate) const NOBODY: u64 = 0;

impl GroupConfig {
    /// Discards everything that this node has stored, and stores `state` instead. Do this for every
    /// member, with the same state and ID, while none of them runs. Blocks on the disk.
    ///
    /// # Errors
    /// The directory cannot be written. It may be incomplete then: repeat the call before the node
    /// starts.
    pub fn replace_storage(&mut self, state: impl State, id: GroupId) -> io::Result<()> {
        let leader_id = LeaderId {
            term: 1,
            node_id: self.founder().unwrap_or(self.node_id),
        };
        let last = LogId {
            leader_id,
            index: COVERS,
        };
        let members = Membership::new_with_defaults(vec![self.members.clone()], []);
        let snapshot = Snapshot {
            meta: SnapshotMeta {
                last_log_id: Some(last),
                last_membership: StoredMembership::new(Some(last), members),
            },
            state: Arc::new(state),
        };
        let vote = match id.is_newly_restored() {
            true => Vote::new(term_of_restore(), NOBODY),
            false => Vote::new(leader_id.term, leader_id.node_id),
        };
        let log = [
            Change::Group(id),
            Change::Vote(vote),
            Change::Committed(Some(last)),
            Change::Purge(last),
        ];
        let Some(directory) = &self.directory else {
            self.memory = Memory::default();
            self.memory.snapshots.keep(Arc::new(snapshot));
            return self.memory.disk.write(&log);
        };
        if let Some((store, tree)) = &self.state_store {
            store.forget(tree);
        }
        if directory.exists() {
            std::fs::remove_dir_all(directory)?;
        }
        let (mut engine, _) = DiskEngine::open(&directory.join(LOG), self.node_id, self.fsync)?;
        let (snapshots, _) = Snapshots::open(directory, self.fsync)?;
        snapshots.encode_and_write(&snapshot)?;
        engine.write(&log)?;
        engine.sync()
    }
}

/// Until a restored group has its nonce, it accepts a node from an earlier restore of the same file.
/// Their entries must not have equal terms, or they would be taken for the same. So the terms start
/// at the number of seconds since 2026, which grows faster than a group holds elections.
fn term_of_restore() -> u64 {
    const START_OF_2026_S: u64 = 1_767_225_600;
    let now_s = UNIX_EPOCH.elapsed().map_or(0, |it| it.as_secs());
    now_s.saturating_sub(START_OF_2026_S).max(2)
}
