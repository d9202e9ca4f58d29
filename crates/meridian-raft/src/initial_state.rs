//! Starts a new group from a given state instead of an empty one.
//!
//! Every member gets the same snapshot, and a log that begins after it. A member that loses its
//! storage later is then sent the snapshot, as for any compacted log.

use std::io;
use std::sync::Arc;

use crate::engine::disk::DiskEngine;
use crate::engine::{Change, Engine as _};
use crate::snapshot::Snapshot;
use crate::snapshots::Snapshots;
use crate::storage::LOG;
use crate::types::{LeaderId, LogId, Membership, SnapshotMeta, StoredMembership, Vote};
use crate::{GroupConfig, Memory, State};

/// The index that the snapshot covers. From this index on, `catch_up.rs` takes a log for one that
/// has content.
const COVERS: u64 = 2;

impl GroupConfig {
    /// Discards everything that this node has stored, and stores `state` instead. Do this for every
    /// member, with the same state, while none of them runs. Blocks on the disk.
    ///
    /// # Errors
    /// The directory cannot be written. It may be incomplete then: repeat the call before the node
    /// starts.
    pub fn replace_storage(&mut self, state: impl State) -> io::Result<()> {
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
        let log = [
            Change::Vote(Vote::new(leader_id.term, leader_id.node_id)),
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
