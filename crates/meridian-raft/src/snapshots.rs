//! The snapshots of a node: the newest one in memory, and one on disk.
//!
//! A node on disk needs none of them to have answered: its log reaches back to the snapshot on disk,
//! or to the beginning. That one is written again only when the log behind it has become longer than
//! itself, and so costs little in the end. Its file is `snapshot`, replaced by a rename, so that there
//! is always a whole one.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::Fsync;
use crate::engine::disk::sync_directory;
use crate::runtime::watch;
use crate::snapshot::{EncodedSnapshot, Snapshot};
use crate::types::LogId;

const FILE: &str = "snapshot";

pub(crate) struct Snapshots {
    newest: watch::Sender<Option<Arc<Snapshot>>>,
    disk: Option<Disk>,
}

struct Disk {
    directory: PathBuf,
    fsync: Fsync,
    /// Whether the node still owns the directory. Whoever writes holds the lock.
    is_open: Mutex<bool>,
    /// What the file covers, and its length.
    written: Mutex<(Option<LogId>, u64)>,
}

impl Snapshots {
    /// Keeps the newest alone.
    pub(crate) fn in_memory() -> Self {
        Self {
            newest: watch::Sender::new(None),
            disk: None,
        }
    }

    /// Opens the directory of a node, and reads the snapshot in it.
    pub(crate) fn open(
        directory: &Path,
        fsync: Fsync,
    ) -> io::Result<(Self, Option<EncodedSnapshot>)> {
        let found = match std::fs::read(directory.join(FILE)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            bytes => Some(EncodedSnapshot::read(bytes?.into())?),
        };
        let written = found
            .as_ref()
            .map_or((None, 0), |it| (it.meta.last_log_id, it.bytes.len() as u64));
        let disk = Disk {
            directory: directory.to_owned(),
            fsync,
            is_open: Mutex::new(true),
            written: Mutex::new(written),
        };
        let snapshots = Self {
            newest: watch::Sender::new(None),
            disk: Some(disk),
        };
        Ok((snapshots, found))
    }

    /// Follows the newest snapshot.
    pub(crate) fn newest(&self) -> watch::Receiver<Option<Arc<Snapshot>>> {
        self.newest.subscribe()
    }

    /// Keeps a snapshot, unless a newer one came from the leader while it was taken.
    pub(crate) fn keep(&self, snapshot: Arc<Snapshot>) {
        self.newest.send_if_modified(|newest| {
            let older = newest
                .as_ref()
                .is_none_or(|it| it.meta.last_log_id <= snapshot.meta.last_log_id);
            if older {
                *newest = Some(snapshot);
            }
            older
        });
    }

    /// The last entry that no restart needs from the log.
    pub(crate) fn covered(&self) -> Option<LogId> {
        match &self.disk {
            Some(disk) => disk.written().0,
            None => self.newest().borrow().as_ref()?.meta.last_log_id,
        }
    }

    /// Length of the snapshot on disk.
    pub(crate) fn bytes_on_disk(&self) -> u64 {
        self.disk.as_ref().map_or(0, |disk| disk.written().1)
    }

    /// Puts a snapshot in the place of the one on disk; blocks. Does nothing on a node without one.
    pub(crate) fn write(&self, covers: Option<LogId>, spelt: &[u8]) -> io::Result<()> {
        let Some(disk) = &self.disk else {
            return Ok(());
        };
        let is_open = disk.is_open.lock().expect("no holder of this lock panics");
        if !*is_open {
            return Err(io::Error::other("the node has stopped"));
        }
        if covers >= disk.written().0 {
            disk.replace(spelt)?;
            *disk.written() = (covers, spelt.len() as u64);
        }
        Ok(())
    }

    /// Blocks until a snapshot that is being written is on disk. None is written after it.
    pub(crate) fn close(&self) {
        if let Some(disk) = &self.disk {
            *disk.is_open.lock().expect("no holder of this lock panics") = false;
        }
    }
}

impl Disk {
    fn written(&self) -> MutexGuard<'_, (Option<LogId>, u64)> {
        self.written.lock().expect("no holder of this lock panics")
    }

    fn replace(&self, spelt: &[u8]) -> io::Result<()> {
        let path = self.directory.join(FILE);
        let new = path.with_extension("new");
        let mut file = File::create(&new)?;
        file.write_all(spelt)?;
        let durable = self.fsync == Fsync::Durable;
        if durable {
            file.sync_all()?;
        }
        std::fs::rename(new, path)?;
        if durable {
            sync_directory(&self.directory)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_has_stopped_leaves_its_directory_alone() {
        let directory = tempfile::tempdir().unwrap();
        let (snapshots, _) = Snapshots::open(directory.path(), Fsync::ProcessCrash).unwrap();
        snapshots.write(None, b"before").unwrap();
        snapshots.close();
        snapshots.write(None, b"after").unwrap_err();
        assert_eq!(
            std::fs::read(directory.path().join(FILE)).unwrap(),
            b"before"
        );
    }
}
