//! Creates the directory of a node from a log and a snapshot that another storage engine held.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use bytes::Bytes;

use crate::engine::disk::DiskEngine;
use crate::engine::{Change, Engine as _};
use crate::record::{Ballot, Covers, Position, Record, corrupt, decode, decode_versioned};
use crate::snapshot::encode_snapshot;
use crate::snapshots::Snapshots;
use crate::storage::LOG;
use crate::types::{Data, LogId, Payload};
use crate::{Fsync, NodeId};

/// Entries in one frame of the new log.
const BATCH_ENTRIES: usize = 1024;

/// Everything that a node stores, each item in this crate's encoding.
pub struct Import {
    pub node_id: NodeId,
    /// These four begin with a version byte.
    pub vote: Option<Vec<u8>>,
    pub committed: Option<Vec<u8>>,
    pub purged: Option<Vec<u8>>,
    pub catching_up: Option<Vec<u8>>,
    /// In order. Those that are purged are left out.
    pub entries: Vec<Bytes>,
    pub snapshot: Option<ImportedSnapshot>,
}

/// A snapshot of the machine.
pub struct ImportedSnapshot {
    /// What it covers.
    pub head: Vec<u8>,
    /// As [`State::changed_records`](crate::State::changed_records) gives them.
    pub records: Vec<(Vec<u8>, Vec<u8>)>,
}

impl Import {
    /// Writes a new directory. Returns the machine's entries after the snapshot, by index.
    ///
    /// # Errors
    /// An item is damaged, entries are missing, or the directory cannot be written.
    pub fn write(self, directory: &Path) -> io::Result<BTreeMap<u64, Bytes>> {
        let (mut engine, _) = DiskEngine::open(&directory.join(LOG), self.node_id, Fsync::Durable)?;
        let mut covered = None;
        if let Some(ImportedSnapshot { head, records }) = self.snapshot {
            let meta = decode::<Covers>(&head)?.into_meta()?;
            let bytes = encode_snapshot(&meta, |add| {
                records
                    .into_iter()
                    .for_each(|(key, value)| add(key, Some(value)));
            });
            let (snapshots, _) = Snapshots::open(directory, Fsync::Durable)?;
            snapshots.write(meta.last_log_id, &bytes)?;
            covered = meta.last_log_id.map(|id| id.index);
        }

        let purged = item::<Position>(self.purged)?.map(LogId::from);
        if purged.map(|id| id.index) > covered {
            return Err(corrupt("the log has a gap after the snapshot"));
        }
        let committed = item::<Option<Position>>(self.committed)?.flatten();
        let mut state = vec![
            Change::Committed(committed.map(Into::into)),
            Change::CatchingUp(item(self.catching_up)?.unwrap_or(false)),
        ];
        state.extend(item::<Ballot>(self.vote)?.map(|it| Change::Vote(it.into())));
        state.extend(purged.map(Change::Purge));
        engine.write(&state)?;

        let (mut entries, mut tail) = (Vec::new(), BTreeMap::new());
        for bytes in &self.entries {
            let entry = decode::<Record>(bytes)?.into_entry()?;
            let index = entry.log_id.index;
            if let (Payload::Normal(Data::Machine(data)), true) =
                (&entry.payload, Some(index) > covered)
            {
                tail.insert(index, data.clone());
            }
            if purged.is_none_or(|purged| index > purged.index) {
                entries.push(entry);
            }
        }
        for batch in entries.chunks(BATCH_ENTRIES) {
            engine.write(&[Change::Append(batch.to_vec())])?;
        }
        engine.sync()?;
        Ok(tail)
    }
}

fn item<T: serde::de::DeserializeOwned>(bytes: Option<Vec<u8>>) -> io::Result<Option<T>> {
    bytes.map(|bytes| decode_versioned(&bytes)).transpose()
}
