//! Snapshots: the state of a node's machine with what it covers.
//!
//! Taking one costs next to nothing: it shares what has not changed with the machine. It is spelt
//! only for a peer that needs it, and for the disk (`snapshots.rs`), both times in the same bytes:
//! version, length of the head, length of the body, checksum of all the rest, the head (what it
//! covers), the body (the state's records, each as key and value behind their lengths).
//! Version 3 has the members' addresses in its head, and is written only when there are any.

use std::io::{self, Cursor, Seek, Write};
use std::sync::Arc;

use bytes::Bytes;
use crc32fast::Hasher;

use crate::machine::{AnyState, ReadState, Record};
use crate::record::{Covers, VERSION, checksum, corrupt, decode, encode};
use crate::types::SnapshotMeta;

/// Version, length of the head, length of the body, checksum.
const PREFIX_BYTES: usize = 1 + 4 + 8 + 4;

/// No format has the number 2 in its header: see "Format versions" in docs/upgrading.md.
const VERSION_WITH_ADDRESSES: u8 = 3;

pub(crate) struct Snapshot {
    pub(crate) meta: SnapshotMeta,
    pub(crate) state: Arc<dyn AnyState>,
}

impl Snapshot {
    /// Puts the state together from all its records; takes long if there are many.
    pub(crate) fn read(
        meta: SnapshotMeta,
        records: &[Record],
        read: ReadState,
    ) -> io::Result<Arc<Self>> {
        let state = read(records).map_err(|error| io::Error::other(format!("{error:#}")))?;
        Ok(Arc::new(Self { meta, state }))
    }

    /// Its bytes; takes long if the state is large.
    pub(crate) fn spell(&self) -> Vec<u8> {
        encode_snapshot(&self.meta, |add| self.state.changed_records(None, add))
    }

    /// Writes the same bytes to an empty file, without holding them in memory.
    pub(crate) fn write_to(&self, file: &mut (impl Write + Seek)) -> io::Result<()> {
        write_snapshot(file, &self.meta, |add| {
            self.state.changed_records(None, add)
        })
    }
}

/// The bytes of a snapshot whose records `records` hands over.
pub(crate) fn encode_snapshot(
    meta: &SnapshotMeta,
    records: impl FnOnce(&mut dyn FnMut(Vec<u8>, Option<Vec<u8>>)),
) -> Vec<u8> {
    let mut encoded = Cursor::new(Vec::new());
    write_snapshot(&mut encoded, meta, records).expect("memory takes every write");
    encoded.into_inner()
}

/// Writes record by record, and then the prefix, which depends on all of them.
fn write_snapshot(
    output: &mut (impl Write + Seek),
    meta: &SnapshotMeta,
    records: impl FnOnce(&mut dyn FnMut(Vec<u8>, Option<Vec<u8>>)),
) -> io::Result<()> {
    let covers = Covers::from(meta);
    let head = encode(&covers);
    output.write_all(&[0; PREFIX_BYTES])?;
    let mut checksum_of_rest = Hasher::new();
    let mut written = Ok(());
    let mut write = |bytes: &[u8]| {
        if written.is_ok() {
            checksum_of_rest.update(bytes);
            written = output.write_all(bytes);
        }
    };
    write(&head);
    records(&mut |key, value| {
        for part in [key, value.unwrap_or_default()] {
            write(&length(part.len()));
            write(&part);
        }
    });
    written?;
    let body_bytes = output.stream_position()? - (PREFIX_BYTES + head.len()) as u64;
    let version = match covers {
        Covers::NothingV1 { .. } | Covers::V1 { .. } => VERSION,
        Covers::V3 { .. } => VERSION_WITH_ADDRESSES,
    };
    let mut prefix = vec![version];
    prefix.extend(length(head.len()));
    prefix.extend(body_bytes.to_be_bytes());
    let mut checksum = Hasher::new();
    checksum.update(&prefix);
    checksum.combine(&checksum_of_rest);
    prefix.extend(checksum.finalize().to_be_bytes());
    output.rewind()?;
    output.write_all(&prefix)?;
    output.flush()
}

/// Of a whole snapshot but for the checksum itself.
fn checksum_of(spelt: &[u8]) -> u32 {
    checksum([&spelt[..13], &spelt[PREFIX_BYTES..]])
}

fn length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes)
        .expect("a record is far shorter than 4 GiB")
        .to_be_bytes()
}

/// A snapshot in its bytes, found sound: what it covers, and the records of its state.
#[derive(Debug)]
pub(crate) struct EncodedSnapshot {
    pub(crate) meta: SnapshotMeta,
    pub(crate) records: Vec<Record>,
    /// The whole.
    pub(crate) bytes: Bytes,
}

impl EncodedSnapshot {
    /// Reads what [`Snapshot::spell`] wrote.
    pub(crate) fn read(bytes: Bytes) -> io::Result<Self> {
        let bad = || corrupt("the snapshot is corrupt");
        let prefix: &[u8; PREFIX_BYTES] = bytes.first_chunk().ok_or_else(bad)?;
        let [version, h0, h1, h2, h3, b @ .., c0, c1, c2, c3] = *prefix;
        if checksum_of(&bytes) != u32::from_be_bytes([c0, c1, c2, c3]) {
            return Err(bad());
        }
        if ![VERSION, VERSION_WITH_ADDRESSES].contains(&version) {
            return Err(io::Error::new(
                io::ErrorKind::Unsupported,
                format!(
                    "the snapshot has format {version}, but this release reads formats {VERSION} \
                     and {VERSION_WITH_ADDRESSES}"
                ),
            ));
        }
        let head_bytes = u32::from_be_bytes([h0, h1, h2, h3]) as usize;
        let rest = bytes.slice(PREFIX_BYTES..);
        if head_bytes > rest.len() || (rest.len() - head_bytes) as u64 != u64::from_be_bytes(b) {
            return Err(bad());
        }
        let mut body = rest.slice(head_bytes..);
        let mut records = Vec::new();
        while !body.is_empty() {
            let mut part = || {
                let length = u32::from_be_bytes(*body.first_chunk()?) as usize;
                let end = length.checked_add(4).filter(|end| *end <= body.len())?;
                let part = body.split_to(end);
                Some(part.slice(4..))
            };
            let record = part().zip(part());
            records.push(record.ok_or_else(bad)?);
        }
        let meta = decode::<Covers>(&rest[..head_bytes])?.into_meta()?;
        Ok(Self {
            meta,
            records,
            bytes,
        })
    }
}

/// What travels between nodes.
pub(crate) enum Image {
    /// This node's own.
    Own(Arc<Snapshot>),
    /// One that came from the leader.
    Received(EncodedSnapshot),
}

impl Image {
    /// The bytes of the snapshot; takes long if the state is large.
    pub(crate) fn into_bytes(self) -> Bytes {
        match self {
            Image::Own(snapshot) => snapshot.spell().into(),
            Image::Received(spelt) => spelt.bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::record::tests::{id, members_with_addresses};
    use crate::types::StoredMembership;

    fn snapshot() -> Snapshot {
        let meta = SnapshotMeta {
            last_log_id: Some(id(1, 1, 5)),
            last_membership: StoredMembership::default(),
        };
        let state = Arc::new(BTreeMap::from([(b"key".to_vec(), b"value".to_vec())]));
        Snapshot { meta, state }
    }

    fn spelt() -> Vec<u8> {
        snapshot().spell()
    }

    #[test]
    fn a_file_gets_the_same_bytes_or_an_error_wherever_the_disk_fills_up() {
        let whole = spelt();
        let mut file = vec![0; whole.len()];
        for space in 0..=whole.len() {
            let written = snapshot().write_to(&mut Cursor::new(&mut file[..space]));
            assert_eq!(written.is_ok(), space == whole.len(), "{space} bytes");
        }
        assert_eq!(file, whole);
    }

    /// The bytes may never change while the version byte is 1: directories hold them.
    #[test]
    fn a_snapshot_has_the_bytes_of_version_1() {
        let golden = [
            &[1][..],
            &[0, 0, 0, 7],
            &[0, 0, 0, 0, 0, 0, 0, 16],
            &[68, 126, 216, 7],
            &[1, 1, 1, 5, 0, 0, 0],
            &[0, 0, 0, 3],
            b"key",
            &[0, 0, 0, 5],
            b"value",
        ];
        assert_eq!(spelt(), golden.concat());
        let read = EncodedSnapshot::read(spelt().into()).unwrap();
        assert_eq!(read.meta.last_log_id, Some(id(1, 1, 5)));
        assert_eq!(read.records, [("key".into(), "value".into())]);
    }

    #[test]
    fn a_snapshot_with_addresses_has_the_bytes_of_version_3() {
        let meta = SnapshotMeta {
            last_log_id: Some(id(1, 1, 5)),
            last_membership: StoredMembership::new(Some(id(1, 1, 3)), members_with_addresses()),
        };
        let golden = [
            &[3][..],
            &[0, 0, 0, 24],
            &[0; 8],
            &[46, 206, 36, 88],
            &[2, 1, 1, 1, 5, 1, 1, 1, 3],
            &[1, 2, 1, 2, 3, 1, 2, 3],
            &[2, 1, 1, b'a', 3, 1, b'c'],
        ];
        assert_eq!(encode_snapshot(&meta, |_| {}), golden.concat());
        let read = EncodedSnapshot::read(golden.concat().into()).unwrap();
        assert_eq!(read.meta, meta);
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_noticed() {
        let whole = spelt();
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            for bytes in [damaged, whole[..at].to_vec()] {
                let error = EncodedSnapshot::read(bytes.into()).unwrap_err();
                assert_eq!(error.kind(), io::ErrorKind::InvalidData, "byte {at}");
            }
        }
    }
}
