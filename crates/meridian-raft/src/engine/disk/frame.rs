//! The format of a segment file: a header, then one frame for each batch.
//!
//! Header: `mlog`, the version, and a checksum of both. Frame: length of the payload, checksum,
//! number of the frame, payload. All numbers are little-endian; frames are numbered through all
//! segments of a log. Zeros may follow the last frame of the last segment.

use std::io;

use serde::{Deserialize, Serialize};

use super::super::Change;
use crate::GroupId;
use crate::record::{Ballot, Position, Record, checksum, corrupt, decode};

const MAGIC: &[u8; 4] = b"mlog";
/// The version that is written. Version 3 added the addresses of members, and version 4 the group's
/// ID. Version 5 keeps earlier releases from entries that they cannot apply.
/// There is no version 2 (see `docs/upgrading.md`).
pub(super) const VERSION: u32 = 5;
/// Length of a segment's header.
pub(super) const HEADER_BYTES: usize = 12;
/// Length of what precedes a frame's payload.
const PREFIX_BYTES: usize = 16;

/// Names a log.
pub(crate) type Life = [u8; 8];

/// One step, as a frame has it.
#[derive(Serialize, Deserialize)]
pub(super) enum Step {
    /// A segment begins. What follows in the same frame is all that is known apart from entries.
    Begin {
        /// Whose log this is.
        node: u64,
        /// Tells it from any other log, also of the same node.
        life: Life,
        /// The index that the next entry will have.
        next: u64,
    },
    Vote(Ballot),
    Committed(Option<Position>),
    Append(Vec<Record>),
    Truncate(u64),
    Purge(Position),
    CatchingUp(bool),
    Group(GroupId),
}

impl From<&Change> for Step {
    fn from(change: &Change) -> Self {
        match change {
            Change::Vote(vote) => Step::Vote((*vote).into()),
            Change::Committed(id) => Step::Committed(id.map(Into::into)),
            Change::Append(entries) => Step::Append(entries.iter().map(Into::into).collect()),
            Change::Truncate(from) => Step::Truncate(*from),
            Change::Purge(upto) => Step::Purge((*upto).into()),
            Change::CatchingUp(yes) => Step::CatchingUp(*yes),
            Change::Group(id) => Step::Group(*id),
        }
    }
}

/// The header of a segment.
pub(super) fn header() -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..4].copy_from_slice(MAGIC);
    header[4..8].copy_from_slice(&VERSION.to_le_bytes());
    let checksum = crc32fast::hash(&header[..8]);
    header[8..].copy_from_slice(&checksum.to_le_bytes());
    header
}

/// The version in a header, if that is whole. An unknown version is an error that names it.
pub(super) fn read_header(segment: &[u8]) -> io::Result<Option<u32>> {
    let Some(found) = segment.first_chunk::<HEADER_BYTES>() else {
        return Ok(None);
    };
    let checksum = crc32fast::hash(&found[..8]).to_le_bytes();
    if found[..4] != *MAGIC || found[8..] != checksum {
        return Ok(None);
    }
    let version = number(&found[4..]);
    if matches!(version, 1 | 3 | 4 | VERSION) {
        return Ok(Some(version));
    }
    Err(io::Error::new(
        io::ErrorKind::Unsupported,
        format!(
            "the log has format {version}, but this release reads formats 1, 3, 4 and {VERSION}"
        ),
    ))
}

/// Adds a frame to a buffer.
pub(super) fn push(buffer: &mut Vec<u8>, sequence: u64, steps: &[Step]) {
    let start = buffer.len();
    buffer.extend_from_slice(&[0; PREFIX_BYTES]);
    *buffer = postcard::to_extend(steps, std::mem::take(buffer))
        .expect("plain data always has a spelling");
    let frame = &mut buffer[start..];
    let length = u32::try_from(frame.len() - PREFIX_BYTES);
    let length = length.expect("a batch is far shorter than 4 GiB");
    frame[..4].copy_from_slice(&length.to_le_bytes());
    frame[8..16].copy_from_slice(&sequence.to_le_bytes());
    let checksum = checksum_of(frame);
    frame[4..8].copy_from_slice(&checksum.to_le_bytes());
}

/// A frame whose checksum is right.
pub(super) struct Frame<'a> {
    pub(super) sequence: u64,
    payload: &'a [u8],
}

impl<'a> Frame<'a> {
    /// The frame that these bytes begin with, if it is whole.
    pub(super) fn first_of(bytes: &'a [u8]) -> Option<Self> {
        let prefix = bytes.first_chunk::<PREFIX_BYTES>()?;
        let length = number(prefix) as usize;
        let frame = bytes.get(..PREFIX_BYTES.checked_add(length)?)?;
        (number(&prefix[4..]) == checksum_of(frame)).then(|| Self {
            sequence: sequence_of(prefix),
            payload: &frame[PREFIX_BYTES..],
        })
    }

    /// Length of the whole frame.
    pub(super) fn bytes(&self) -> usize {
        PREFIX_BYTES + self.payload.len()
    }

    pub(super) fn steps(&self) -> io::Result<Vec<Step>> {
        decode(self.payload)
    }
}

/// Whether a whole frame numbered after `sequence` is anywhere in these bytes. It was written only
/// once all before it had been synced.
pub(super) fn has_later_frame(bytes: &[u8], sequence: u64) -> bool {
    let latest = sequence + (bytes.len() / PREFIX_BYTES) as u64;
    (1..bytes.len()).any(|at| {
        let rest = &bytes[at..];
        let prefix = rest.first_chunk::<PREFIX_BYTES>();
        prefix.is_some_and(|prefix| (sequence + 1..=latest).contains(&sequence_of(prefix)))
            && Frame::first_of(rest).is_some()
    })
}

/// Of a whole frame but for the checksum itself.
fn checksum_of(frame: &[u8]) -> u32 {
    checksum([&frame[..4], &frame[8..]])
}

fn sequence_of(prefix: &[u8; PREFIX_BYTES]) -> u64 {
    let [.., a, b, c, d, e, f, g, h] = *prefix;
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

/// The number that these bytes begin with.
fn number(bytes: &[u8]) -> u32 {
    bytes.first_chunk().map_or(0, |it| u32::from_le_bytes(*it))
}

/// The change that a step stands for; a segment's beginning is none.
pub(super) fn into_change(step: Step) -> io::Result<Change> {
    Ok(match step {
        Step::Begin { .. } => return Err(corrupt("a log segment has two headers")),
        Step::Vote(ballot) => Change::Vote(ballot.into()),
        Step::Committed(id) => Change::Committed(id.map(Into::into)),
        Step::Append(records) => {
            let entries = records.into_iter().map(Record::into_entry);
            Change::Append(entries.collect::<io::Result<_>>()?)
        }
        Step::Truncate(from) => Change::Truncate(from),
        Step::Purge(upto) => Change::Purge(upto.into()),
        Step::CatchingUp(yes) => Change::CatchingUp(yes),
        Step::Group(id) => Change::Group(id),
    })
}
