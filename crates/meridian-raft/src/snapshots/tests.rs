//! What is on disk after writes that fail, overlap, or outlive their node.

use tempfile::TempDir;

use super::*;
use crate::record::tests::id;

fn open(directory: &TempDir) -> Snapshots {
    let (snapshots, _) = Snapshots::open(directory.path(), Fsync::ProcessCrash).unwrap();
    snapshots
}

/// Writes a snapshot of the node's own, as far as this log index.
fn encode(
    snapshots: &Snapshots,
    index: u64,
    fill: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<()> {
    let disk = snapshots.disk.as_ref().unwrap();
    disk.replace(Some(id(1, 1, index)), ENCODING_FILE, fill)
}

fn assert_only_file_is(directory: &TempDir, snapshot: &[u8]) {
    assert_eq!(
        std::fs::read(directory.path().join(FILE)).unwrap(),
        snapshot
    );
    assert_eq!(directory.path().read_dir().unwrap().count(), 1);
}

#[test]
fn a_node_that_has_stopped_leaves_its_directory_alone() {
    let directory = tempfile::tempdir().unwrap();
    let snapshots = open(&directory);
    snapshots.write(None, b"before").unwrap();
    snapshots.close();
    snapshots.write(None, b"after").unwrap_err();
    assert_only_file_is(&directory, b"before");
}

#[test]
fn a_write_that_outlives_its_node_does_not_reach_the_restarted_node() {
    let directory = tempfile::tempdir().unwrap();
    let stopped = open(&directory);
    let late = encode(&stopped, 9, |file| {
        stopped.close();
        encode(&open(&directory), 5, |file| file.write_all(b"restarted")).unwrap();
        file.write_all(b"late")
    });
    assert_eq!(late.unwrap_err().to_string(), "the node has stopped");
    assert_only_file_is(&directory, b"restarted");
}

#[test]
fn a_newer_snapshot_that_arrives_during_a_write_is_kept() {
    let directory = tempfile::tempdir().unwrap();
    let snapshots = open(&directory);
    let written = encode(&snapshots, 5, |file| {
        snapshots.write(Some(id(1, 1, 9)), b"newer").unwrap();
        file.write_all(b"older")
    });
    written.unwrap();
    assert_eq!(snapshots.covered(), Some(id(1, 1, 9)));
    assert_only_file_is(&directory, b"newer");
}

#[test]
fn a_failed_write_keeps_the_old_snapshot_and_frees_its_space() {
    let directory = tempfile::tempdir().unwrap();
    let snapshots = open(&directory);
    snapshots.write(Some(id(1, 1, 5)), b"whole").unwrap();
    let written = encode(&snapshots, 9, |file| {
        file.write_all(b"half")?;
        Err(io::ErrorKind::StorageFull.into())
    });
    assert_eq!(written.unwrap_err().kind(), io::ErrorKind::StorageFull);
    assert_eq!(snapshots.covered(), Some(id(1, 1, 5)));
    assert_only_file_is(&directory, b"whole");
}
