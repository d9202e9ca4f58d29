//! Merges states that differ only in the values of their counters.
//!
//! The protocol only compares versions, report sequences and times, and makes a new one by going
//! beyond the newest. Two states in which they have the same order therefore behave alike. A restored
//! region counts on from an older value, so the distances beyond a backup are kept.

use std::hash::{DefaultHasher, Hasher as _};

use super::step::{REGIONS, index};

/// Counters of different kinds are never compared. Kinds below `VERSION` are the report sequences of
/// each region.
pub(super) const VERSION: u8 = REGIONS.len() as u8;
const TIME: u8 = VERSION + 1;
const KIND_SHIFT: u32 = 56;

/// The stored form of a region or a message, split into its counters and the rest.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Digest {
    /// A hash of everything but the counters.
    pub shape: u64,
    /// Each with its kind in the highest byte.
    counters: Box<[u64]>,
}

fn counter(kind: u8, value: u64) -> u64 {
    u64::from(kind) << KIND_SHIFT | value
}

fn kind(counter: u64) -> u8 {
    (counter >> KIND_SHIFT) as u8
}

impl Digest {
    /// Reads compact JSON. A field that is not named here belongs to the shape.
    pub fn of(json: &[u8]) -> Digest {
        let (mut shape, mut counters) = (DefaultHasher::new(), Vec::new());
        let (mut hashed, mut epoch, mut region) = (0, 0, 0);
        for end in memchr::memmem::find_iter(json, b"\":") {
            let start = memchr::memrchr(b'"', &json[..end]).map_or(0, |it| it + 1);
            let (field, rest) = (&json[start..end], &json[end + 2..]);
            if field == b"region" {
                let name = REGIONS
                    .iter()
                    .find(|it| rest[1..].starts_with(it.as_bytes()));
                region = index(name.expect("the cluster has no other regions"));
            }
            let digits = rest.iter().take_while(|it| it.is_ascii_digit()).count();
            let value = || {
                rest[..digits]
                    .iter()
                    .fold(0, |sum, it| sum * 10 + u64::from(it - b'0'))
            };
            match field {
                _ if digits == 0 => continue,
                b"epoch" => {
                    epoch = value();
                    continue;
                }
                b"number" => counters.push(counter(VERSION, epoch << 32 | value())),
                b"sequence" => counters.push(counter(region, value())),
                b"accepted_at" | b"lost_at" => counters.push(counter(TIME, value())),
                // Nothing depends on these values, because the search decides when a deadline passes.
                b"created" | b"started" | b"ends" | b"date" | b"expires" | b"At" | b"since"
                | b"last_word" => {}
                _ => continue,
            }
            shape.write(&json[hashed..end]);
            hashed = end + 2 + digits;
        }
        shape.write(&json[hashed..]);
        Digest {
            shape: shape.finish(),
            counters: counters.into(),
        }
    }

    pub fn newest(&self, of: u8) -> Option<u64> {
        self.counters
            .iter()
            .copied()
            .filter(|it| kind(*it) == of)
            .max()
    }
}

/// Hashes the parts with each counter replaced by its rank. One that is beyond a counter of its kind
/// in `bases` is replaced by its distance from that.
pub(super) fn fingerprint(
    parts: &[&Digest],
    now_ms: u64,
    bases: &[u64],
    mut hasher: DefaultHasher,
) -> u64 {
    let mut counters = Vec::with_capacity(128);
    for part in parts {
        hasher.write_u64(part.shape);
        counters.extend_from_slice(&part.counters);
    }
    counters.push(counter(TIME, now_ms));
    let mut sorted = counters.clone();
    sorted.sort_unstable();
    sorted.dedup();
    let rank = |counter: &u64| sorted.partition_point(|it| it < counter) as u8;
    hasher.write(&counters.iter().map(rank).collect::<Vec<u8>>());
    for base in bases {
        for beyond in sorted
            .iter()
            .filter(|it| *it > base && kind(**it) == kind(*base))
        {
            hasher.write_u64(beyond - base);
        }
    }
    hasher.finish()
}
