//! The snapshots of a node: the newest one in memory, and one on disk.
//!
//! A node on disk needs none of them to have answered: its log reaches back to the snapshot on disk,
//! or to the beginning. That one is written again only when the log behind it has become longer than
//! itself, and so costs little in the end. Its file is `snapshot`, replaced by a rename, so that there
//! is always a whole one.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::Fsync;
use crate::engine::disk::sync_directory;
use crate::runtime::watch;
use crate::snapshot::{EncodedSnapshot, Snapshot};
use crate::types::LogId;

const FILE: &str = "snapshot";

/// Temporary files, each with one writer at a time: a snapshot can arrive from the leader while the
/// node encodes its own.
const ENCODED_FILE: &str = "snapshot.new";
const ENCODING_FILE: &str = "snapshot.encoding";

const BUFFER_BYTES: usize = 64 * 1024;

pub(crate) struct Snapshots {
    newest: watch::Sender<Option<Arc<Snapshot>>>,
    disk: Option<Disk>,
}

struct Disk {
    directory: PathBuf,
    fsync: Fsync,
    /// Whether the node still owns the directory. Held to create, rename or remove a file.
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
        disk.replace(covers, ENCODED_FILE, |file| file.write_all(spelt))
    }

    /// The same for a snapshot that is not encoded yet. Its bytes are never all in memory.
    pub(crate) fn encode_and_write(&self, snapshot: &Snapshot) -> io::Result<()> {
        let Some(disk) = &self.disk else {
            return Ok(());
        };
        disk.replace(snapshot.meta.last_log_id, ENCODING_FILE, |file| {
            snapshot.write_to(&mut BufWriter::with_capacity(BUFFER_BYTES, file))
        })
    }

    /// Releases the directory; may block. A snapshot that is still being written is abandoned.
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

    fn lock_directory(&self) -> io::Result<MutexGuard<'_, bool>> {
        let is_open = self.is_open.lock().expect("no holder of this lock panics");
        match *is_open {
            true => Ok(is_open),
            false => Err(io::Error::other("the node has stopped")),
        }
    }

    /// Fills a temporary file and renames it, unless the snapshot on disk is newer by then. Filling
    /// takes long, so a stopping node does not wait for it.
    fn replace(
        &self,
        covers: Option<LogId>,
        temporary: &str,
        fill: impl FnOnce(&mut File) -> io::Result<()>,
    ) -> io::Result<()> {
        let temporary = self.directory.join(temporary);
        let durable = self.fsync == Fsync::Durable;
        let mut file = {
            let _directory = self.lock_directory()?;
            // Not truncated: a stopped node of this process may still be writing to it.
            remove_if_present(&temporary)?;
            File::create_new(&temporary)?
        };
        let filled = fill(&mut file).and_then(|()| {
            if durable {
                file.sync_all()?;
            }
            Ok(file.metadata()?.len())
        });
        let _directory = self.lock_directory()?;
        let replaced = filled.and_then(|bytes| {
            if covers >= self.written().0 {
                std::fs::rename(&temporary, self.directory.join(FILE))?;
                if durable {
                    sync_directory(&self.directory)?;
                }
                *self.written() = (covers, bytes);
            }
            Ok(())
        });
        // After a failure, the log may need the space.
        replaced.and(remove_if_present(&temporary))
    }
}

fn remove_if_present(file: &Path) -> io::Result<()> {
    match std::fs::remove_file(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

#[cfg(test)]
mod tests;
