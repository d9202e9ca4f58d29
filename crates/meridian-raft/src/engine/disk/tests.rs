//! The log on disk: what comes back, in which bytes, and which damage is noticed.

use std::fs;

use super::*;
use crate::engine::memory::MemoryDisk;
use crate::record::tests::{data, id};
use crate::types::{Entry, Vote};

fn open(directory: &Path) -> (DiskEngine, Stored) {
    DiskEngine::open(directory, 1, Fsync::ProcessCrash).unwrap()
}

fn append(entries: std::ops::Range<u64>, length: usize) -> Change {
    Change::Append(entries.map(|it| data(it, vec![it as u8; length])).collect())
}

fn write(engine: &mut DiskEngine, changes: &[Change]) {
    engine.write(changes).unwrap();
    engine.sync().unwrap();
}

fn entry(index: u64) -> Entry {
    let length = match index % 17 {
        3 => 4096,
        7 => 30_000,
        _ => index as usize % 900,
    };
    data(index, vec![index as u8; length])
}

/// The memory engine is simple enough to be right: the disk must agree with it after any
/// sequence of changes, wherever it is closed and opened again.
#[test]
fn disk_and_memory_agree_on_any_sequence_of_changes() {
    let directory = tempfile::tempdir().unwrap();
    let (mut disk, _) = open(directory.path());
    let mut memory = MemoryDisk::default();
    let mut state: u64 = 1;
    let mut random = move |below: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % below
    };
    let (mut first, mut next) = (0, 0);
    for round in 0..300 {
        let mut batch = Vec::new();
        for _ in 0..=random(3) {
            match random(8) {
                0 => {
                    let from = first + random(next - first + 1);
                    batch.push(Change::Truncate(from));
                    next = from;
                }
                1 => {
                    let upto = first + random(next - first + 1);
                    batch.push(Change::Purge(id(1, 1, upto)));
                    first = upto + 1;
                    next = next.max(first);
                }
                2 => batch.push(Change::Vote(Vote::new(round, random(3)))),
                3 => batch.push(Change::Committed(Some(id(1, 1, random(next + 1))))),
                4 if random(2) == 0 => batch.push(Change::Group(crate::GroupId::new(random(9)))),
                4 => batch.push(Change::CatchingUp(random(2) == 0)),
                _ => {
                    let count = 1 + random(20);
                    batch.push(Change::Append((next..next + count).map(entry).collect()));
                    next += count;
                }
            }
        }
        write(&mut disk, &batch);
        memory.write(&batch).unwrap();
        if random(20) == 0 {
            drop(disk);
            let stored;
            (disk, stored) = open(directory.path());
            assert_eq!(stored, memory.stored(), "round {round}");
        }
    }
}

/// As when the disk is full in the middle of a batch, and has room again later.
#[test]
fn a_part_of_a_batch_that_was_taken_back_leaves_no_gap() {
    let directory = tempfile::tempdir().unwrap();
    let (mut disk, _) = open(directory.path());
    write(&mut disk, &[append(0..2, 10)]);
    let end = disk.segment.bytes;
    disk.file.write_all_at(b"a part", end).unwrap();
    disk.take_back().unwrap();
    write(&mut disk, &[append(2..4, 10)]);
    drop(disk);
    let (_, stored) = open(directory.path());
    assert_eq!(stored.entries.len(), 4);
}

#[test]
fn purged_entries_give_their_space_back() {
    let directory = tempfile::tempdir().unwrap();
    let (mut engine, _) = open(directory.path());
    for round in 0..400 {
        let next = round * 64;
        let mut batch = vec![append(next..next + 64, 500)];
        if next > 2000 {
            batch.push(Change::Purge(id(1, 1, next - 2000)));
        }
        write(&mut engine, &batch);
    }
    let files = fs::read_dir(directory.path()).unwrap();
    let kept: u64 = files.map(|it| it.unwrap().metadata().unwrap().len()).sum();
    assert!(kept < 2 * 2064 * 500, "{kept} bytes");
    drop(engine);
    assert_eq!(open(directory.path()).1.entries.len(), 2063);
}

#[test]
fn an_unknown_format_and_a_strangers_log_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    let (engine, _) = open(directory.path());
    let refused = |node| {
        let opened = DiskEngine::open(directory.path(), node, Fsync::ProcessCrash);
        opened.err().unwrap().to_string()
    };
    assert_eq!(refused(1), "the log is already open");
    drop(engine);
    assert_eq!(refused(2), "the log belongs to node 1, not to node 2");

    let path = path_of(directory.path(), 1);
    let mut segment = fs::read(&path).unwrap();
    segment[4] = 9;
    let checksum = crc32fast::hash(&segment[..8]);
    segment[8..12].copy_from_slice(&checksum.to_le_bytes());
    fs::write(path, segment).unwrap();
    assert_eq!(
        refused(1),
        "the log has format 9, but this release reads formats 1, 3, 4 and 5"
    );
}

/// The frames of a short log, and its mark. They are the same in all versions.
const FRAMES: &str = "100000007b17b1a7000000000000000003000107070707070707070002000600\
                      10000000a33234ab010000000000000003010302000301010100010200000601";
const MARK: &str = "01000000000000004c00000000000000660de13c";

/// The bytes may never change while the version is 5: disks hold them.
#[test]
fn a_log_has_the_bytes_of_version_5() {
    let directory = tempfile::tempdir().unwrap();
    let head = Head::new(1, [7; 8]);
    begin(directory.path(), Fsync::ProcessCrash, 1, 0, &head).unwrap();
    let (mut engine, _) = open(directory.path());
    let vote = Change::Vote(Vote::new(3, 2));
    write(
        &mut engine,
        &[vote, append(0..1, 2), Change::CatchingUp(true)],
    );
    let hex = |name| hex(&fs::read(directory.path().join(name)).unwrap());
    let (header, zeros) = ("6d6c6f670500000072aab487", "00".repeat(38));
    assert_eq!(hex("0000000001.log"), format!("{header}{FRAMES}{zeros}"));
    assert_eq!(hex("synced"), MARK);
    let group = frame::Step::Group(crate::GroupId::new(9));
    assert_eq!(crate::record::encode(&group), [7, 9, 1, 1]);
}

#[test]
fn a_log_of_an_earlier_version_is_read_and_goes_on_in_a_new_segment() {
    continue_old_log("6d6c6f670400000017cd083f");
    continue_old_log("6d6c6f6701000000253dd608");
    continue_old_log("6d6c6f6703000000aef5dfa2");
}

fn continue_old_log(header: &str) {
    let directory = tempfile::tempdir().unwrap();
    let old = unhex(&format!("{header}{FRAMES}"));
    fs::write(path_of(directory.path(), 1), &old).unwrap();
    fs::write(directory.path().join(mark::NAME), unhex(MARK)).unwrap();
    let (mut engine, stored) = open(directory.path());
    assert_eq!(stored.vote, Some(Vote::new(3, 2)));
    write(&mut engine, &[append(1..2, 2)]);
    drop(engine);

    assert_eq!(fs::read(path_of(directory.path(), 1)).unwrap(), old);
    let new = fs::read(path_of(directory.path(), 2)).unwrap();
    assert!(new.starts_with(&frame::header()));
    let entries = open(directory.path()).1.entries;
    assert_eq!(entries, [data(0, vec![0; 2]), data(1, vec![1; 2])]);
}

#[test]
fn most_batches_leave_the_length_of_the_file_as_it_is() {
    let directory = tempfile::tempdir().unwrap();
    let (mut engine, _) = open(directory.path());
    let mut lengths = Vec::new();
    for index in 0..50 {
        write(&mut engine, &[append(index..index + 1, 10)]);
        lengths.push(engine.file.metadata().unwrap().len());
    }
    lengths.dedup();
    assert!(lengths.len() <= 10, "{lengths:?}");
    drop(engine);
    assert_eq!(open(directory.path()).1.entries.len(), 50);
}

fn unhex(text: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).unwrap();
    (0..text.len()).step_by(2).map(byte).collect()
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// What a node has answered, in several segments: the last batch is synced, as all are.
fn synced_log(directory: &Path) -> Stored {
    let (mut engine, _) = open(directory);
    write(&mut engine, &[Change::Vote(Vote::new(1, 1))]);
    for batch in 0..9 {
        write(&mut engine, &[append(3 * batch..3 * batch + 3, 150)]);
    }
    write(
        &mut engine,
        &[Change::Purge(id(1, 1, 4)), append(27..28, 5)],
    );
    drop(engine);
    open(directory).1
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for file in fs::read_dir(from).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

/// Damages each file in turn by every `damage`, which is told the file's length.
fn damage_each(damage: impl Fn(&mut Vec<u8>, usize), count: impl Fn(usize) -> usize) {
    let directory = tempfile::tempdir().unwrap();
    let (whole, damaged) = (
        directory.path().join("whole"),
        directory.path().join("damaged"),
    );
    synced_log(&whole);
    copy(&whole, &damaged);
    let names: Vec<_> = fs::read_dir(&whole)
        .unwrap()
        .map(|file| file.unwrap().file_name())
        .collect();
    assert!(names.len() > 2, "several segments and the mark: {names:?}");
    for name in names {
        let bytes = fs::read(whole.join(&name)).unwrap();
        for at in 0..count(bytes.len()) {
            let mut changed = bytes.clone();
            damage(&mut changed, at);
            fs::write(damaged.join(&name), changed).unwrap();
            let opened = DiskEngine::open(&damaged, 1, Fsync::ProcessCrash);
            let error = opened.map(|(_, stored)| stored.entries.len()).unwrap_err();
            assert_eq!(
                error.kind(),
                io::ErrorKind::InvalidData,
                "{name:?} at {at}: {error}"
            );
        }
        fs::write(damaged.join(&name), bytes).unwrap();
    }
}

#[test]
fn every_flipped_bit_of_a_synced_log_is_noticed() {
    damage_each(|bytes, at| bytes[at] ^= 1 << (at % 8), |length| length);
}

#[test]
fn every_cut_of_a_synced_log_is_noticed() {
    damage_each(|bytes, at| bytes.truncate(at), |length| length);
}

#[test]
fn every_missing_file_of_a_synced_log_is_noticed() {
    let directory = tempfile::tempdir().unwrap();
    synced_log(directory.path());
    for file in fs::read_dir(directory.path()).unwrap() {
        let path = file.unwrap().path();
        let aside = path.with_extension("aside");
        fs::rename(&path, &aside).unwrap();
        let opened = DiskEngine::open(directory.path(), 1, Fsync::ProcessCrash);
        let error = opened.err().expect("it is missed");
        assert_eq!(
            error.kind(),
            io::ErrorKind::InvalidData,
            "{path:?}: {error}"
        );
        fs::rename(&aside, &path).unwrap();
    }
}

/// After a power cut the mark may be older than the log: what was written behind a damaged place
/// shows that it had been synced, and only the last batch may be incomplete.
#[test]
fn an_end_that_a_crash_cut_short_is_no_damage() {
    let directory = tempfile::tempdir().unwrap();
    let (mut engine, _) = open(directory.path());
    write(&mut engine, &[append(0..3, 100)]);
    let mark = fs::read(directory.path().join(mark::NAME)).unwrap();
    write(&mut engine, &[append(3..6, 100)]);
    let safe = engine.segment.bytes as usize;
    write(&mut engine, &[append(6..9, 100)]);
    let end = engine.segment.bytes as usize;
    drop(engine);
    let path = path_of(directory.path(), 1);
    let bytes = &fs::read(&path).unwrap()[..end];
    let begins = |changed: &[u8]| {
        fs::write(&path, changed).unwrap();
        fs::write(directory.path().join(mark::NAME), &mark).unwrap();
        let opened = DiskEngine::open(directory.path(), 1, Fsync::ProcessCrash);
        opened.map(|(_, stored)| stored.entries.len())
    };
    for kept in safe..bytes.len() {
        assert_eq!(begins(&bytes[..kept]).unwrap(), 6);
        let mut zeros = bytes.to_vec();
        zeros[kept..].fill(0);
        zeros.resize(end + 100, 0);
        assert_eq!(begins(&zeros).unwrap(), 6);
        // Blocks that are overwritten reach the disk in any order.
        let mut hole = bytes.to_vec();
        hole[safe..=kept].fill(0);
        assert_eq!(begins(&hole).unwrap(), 6);
    }
    assert_eq!(begins(bytes).unwrap(), 9);
    let mut damaged = bytes.to_vec();
    damaged[safe - 1] ^= 1;
    assert!(begins(&damaged).is_err());
}
