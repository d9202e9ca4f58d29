//! Creates files and directories that survive a power failure.
//!
//! Syncing a file saves its content but not its name, which is content of its directory.

use std::fs::{DirBuilder, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::Path;

/// Creates a directory and those above it, with the mode of `builder`.
pub fn create_directories(builder: &mut DirBuilder, path: &Path) -> io::Result<()> {
    let is_missing = |it: &&Path| !it.as_os_str().is_empty() && !it.exists();
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    builder.recursive(true).create(path)?;
    missing.into_iter().try_for_each(sync_name)
}

/// Creates a file that only its owner can read, whole or not at all. One that exists is kept,
/// unless it is empty, as an earlier release left it after a crash.
pub fn create_file(path: &Path, content: &[u8]) -> io::Result<()> {
    let is_empty = match path.metadata() {
        Ok(it) if it.len() > 0 || !it.is_file() => return Ok(()),
        found => found.is_ok(),
    };
    let mut file = tempfile::NamedTempFile::new_in(directory_of(path))?;
    file.write_all(content)?;
    file.as_file().sync_all()?;
    let named = match is_empty {
        true => file.persist(path),
        false => file.persist_noclobber(path),
    };
    match named {
        // Otherwise another process was faster, and its file counts.
        Err(failed) if failed.error.kind() != ErrorKind::AlreadyExists => Err(failed.error),
        _ => sync_name(path),
    }
}

/// Writes a file whole or not at all, in place of any that exists.
pub fn replace_file(path: &Path, content: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = File::create(&new)?;
    file.write_all(content)?;
    file.sync_all()?;
    std::fs::rename(new, path)?;
    sync_name(path)
}

/// Saves the name of a file or a directory.
pub fn sync_name(path: &Path) -> io::Result<()> {
    match File::open(directory_of(path)).and_then(|it| it.sync_all()) {
        // A directory may be writable but not readable, and some file systems cannot sync one.
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::PermissionDenied | ErrorKind::InvalidInput | ErrorKind::Unsupported
            ) =>
        {
            Ok(())
        }
        synced => synced,
    }
}

fn directory_of(path: &Path) -> &Path {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}
