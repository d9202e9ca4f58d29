//! Says whether a write to the log would succeed, without making one.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::engine::is_full;
use crate::writer::Writer;
use crate::{DiskFaults, MemberState};

/// About the size of an entry that creates a key.
const ENTRY_BYTES: u64 = 1024;

#[derive(Clone)]
pub(crate) struct DiskCheck {
    pub(crate) writer: Writer,
    pub(crate) directory: Option<PathBuf>,
    pub(crate) faults: Option<Arc<dyn DiskFaults>>,
}

impl DiskCheck {
    pub(crate) fn state(&self) -> MemberState {
        let needs_space = self.writer.allocated_bytes() < ENTRY_BYTES;
        let directory = self.directory.as_deref().filter(|_| needs_space);
        if self.writer.is_full() || directory.is_some_and(is_volume_full) {
            return MemberState::DiskFull;
        }
        match self.faults.as_ref().map_or(Ok(()), |it| it.check()) {
            Ok(()) => MemberState::Ready,
            Err(error) if is_full(&error) => MemberState::DiskFull,
            Err(error) if error.kind() == io::ErrorKind::TimedOut => MemberState::DiskStalled,
            Err(_) => MemberState::DiskFailing,
        }
    }
}

fn is_volume_full(directory: &Path) -> bool {
    rustix::fs::statvfs(directory).is_ok_and(|volume| {
        let is_root = rustix::process::geteuid().is_root();
        let free = if is_root {
            volume.f_bfree
        } else {
            volume.f_bavail
        };
        // Some file systems report no size at all.
        volume.f_blocks > 0 && free == 0
    })
}
