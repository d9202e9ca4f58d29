//! Replaces old files by converted ones, safely against a kill at any point.
//!
//! 1. The new files are written to `upgrade.tmp/new/`. After a kill that directory is removed, and
//!    the old data is as it was.
//! 2. One rename to `upgrade.ready` commits the conversion.
//! 3. The old files move to `upgrade.ready/old/`, the new ones take their places, and `old/` becomes
//!    the backup. After a kill the next start finishes this before it reads anything.
//!
//! All of it happens inside the data directory, which may be a mount point that cannot be renamed.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::old_node::{self, OldNode};

const UNFINISHED: &str = "upgrade.tmp";
const COMMITTED: &str = "upgrade.ready";
const BACKUP: &str = "backup-6ab203b";

/// The key files of `meridian up`. They stay where they are, and the backup links to them.
const SECRETS: &str = "secrets";

/// Whether an entry of a data directory holds the old data.
pub fn is_backup(name: &OsStr) -> bool {
    name.to_string_lossy().starts_with(BACKUP)
}

/// A conversion that is not committed yet.
pub(super) struct Staging {
    directory: PathBuf,
    locked: Vec<OldNode>,
}

impl Staging {
    /// The directory whose entries will replace those of the data directory.
    pub(super) fn new_files(&self) -> io::Result<PathBuf> {
        let mut private = fs::DirBuilder::new();
        private.recursive(true).mode(0o700);
        private.create(self.directory.join("old"))?;
        private.create(self.directory.join("new"))?;
        Ok(self.directory.join("new"))
    }

    pub(super) fn scratch(&self) -> PathBuf {
        self.directory.join("scratch")
    }

    /// Keeps the old release from starting this node until the conversion is over.
    pub(super) fn hold(&mut self, node: OldNode) {
        self.locked.push(node);
    }
}

/// Lets `stage` write new files, and switches to them if it did. Returns the backup if there is a
/// new one.
pub(super) fn convert(
    root: &Path,
    stage: impl FnOnce(&mut Staging) -> anyhow::Result<()>,
) -> anyhow::Result<Option<PathBuf>> {
    if !root.is_dir() {
        return Ok(None);
    }
    let convert = || {
        let mut staging = Staging {
            directory: root.join(UNFINISHED),
            locked: Vec::new(),
        };
        remove(&staging.directory)?;
        if !root.join(COMMITTED).exists() {
            if let Err(error) = stage(&mut staging) {
                remove(&staging.directory)?;
                return Err(error);
            }
            if !staging.directory.exists() {
                return Ok(None);
            }
            sync_all(&staging.directory)?;
            rename(&staging.directory, &root.join(COMMITTED))?;
        }
        switch(root, &mut rename).context("switching to the converted data")
    };
    convert().with_context(|| format!("cannot use the data directory {}", root.display()))
}

/// Step 3. It can be repeated after any of its renames.
fn switch(
    root: &Path,
    rename: &mut dyn FnMut(&Path, &Path) -> io::Result<()>,
) -> io::Result<Option<PathBuf>> {
    let committed = root.join(COMMITTED);
    let (old, new) = (committed.join("old"), committed.join("new"));
    let mut backup = None;
    if old.exists() {
        let names = fs::read_dir(&new)?.map(|entry| Ok(entry?.file_name()));
        let mut names = names.collect::<io::Result<Vec<_>>>()?;
        // `owner` before `raft` and the old log: the old release refuses the new `owner`.
        names.sort();
        let is_node = OldNode::is_in(root);
        for name in names {
            if root.join(&name).exists() {
                rename(&root.join(&name), &old.join(&name))?;
            }
            rename(&new.join(&name), &root.join(&name))?;
        }
        for name in old_node::FILES {
            if is_node && root.join(name).exists() {
                rename(&root.join(name), &old.join(name))?;
            }
        }
        if root.join(SECRETS).is_dir() {
            // The link may exist already, or the file system may have none. The data is whole anyway.
            let _ = symlink(Path::new("..").join(SECRETS), old.join(SECRETS));
        }
        let numbered = (2..).map(|number| format!("{BACKUP}-{number}"));
        let paths = [BACKUP.to_owned()].into_iter().chain(numbered);
        let free = paths.map(|name| root.join(name)).find(|it| !it.exists());
        let free = free.expect("the numbers do not run out");
        rename(&old, &free)?;
        backup = Some(free);
    }
    remove(&committed)?;
    Ok(backup)
}

/// A rename that survives a power cut.
fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    for directory in [to, from].into_iter().filter_map(Path::parent) {
        File::open(directory)?.sync_all()?;
    }
    Ok(())
}

fn sync_all(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            sync_all(&entry?.path())?;
        }
    }
    File::open(path)?.sync_all()
}

fn remove(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn files(root: &Path, directory: &Path) -> BTreeMap<String, String> {
        let mut found = BTreeMap::new();
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            match path.is_dir() {
                true => found.extend(files(root, &path)),
                false => {
                    let name = path.strip_prefix(root).unwrap().display().to_string();
                    found.insert(name, fs::read_to_string(path).unwrap());
                }
            }
        }
        found
    }

    /// Stops the switch before each of its renames in turn, and starts again.
    fn check_every_interruption(old: &[&str], new: &[&str]) {
        let mut expected = BTreeMap::new();
        expected.extend(
            old.iter()
                .map(|it| (format!("{BACKUP}/{it}"), "old".into())),
        );
        expected.extend(new.iter().map(|it| ((*it).to_owned(), "new".to_owned())));
        for renames_allowed in 0.. {
            let root = tempfile::tempdir().unwrap();
            let root = root.path();
            let staged = root.join(COMMITTED).join("new");
            for (directory, names, text) in [(root, old, "old"), (&staged, new, "new")] {
                for file in names.iter().map(|name| directory.join(name)) {
                    fs::create_dir_all(file.parent().unwrap()).unwrap();
                    fs::write(file, text).unwrap();
                }
            }
            fs::create_dir(root.join(COMMITTED).join("old")).unwrap();

            let mut renames = 0..renames_allowed;
            let interrupted = switch(root, &mut |from, to| match renames.next() {
                Some(_) => fs::rename(from, to),
                None => Err(io::Error::other("killed")),
            });
            convert(root, |_| Ok(())).unwrap();
            assert_eq!(
                files(root, root),
                expected,
                "after {renames_allowed} renames"
            );
            if interrupted.is_ok() {
                assert!(renames_allowed > new.len());
                return;
            }
        }
    }

    #[test]
    fn an_interrupted_switch_of_a_node_is_finished_by_the_next_start() {
        check_every_interruption(
            &["owner", "log/db", "snapshot"],
            &["owner", "raft/snapshot"],
        );
    }

    #[test]
    fn an_interrupted_switch_of_a_cluster_is_finished_by_the_next_start() {
        let regions = ["eu-west-1/nodes", "us-east-1/nodes"];
        check_every_interruption(&regions, &regions);
    }
}
