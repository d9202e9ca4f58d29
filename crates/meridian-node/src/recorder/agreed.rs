//! The log of a region as the recorder has seen it: tells new entries from known ones.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use meridian_kms::{Region, RegionName};

/// The newest value of a region, and what stands in its log.
pub struct AgreedRegion {
    index: u64,
    region: Region,
    /// A digest of each entry, and when it was applied first, in milliseconds
    /// since the history began.
    entries: BTreeMap<u64, (u64, i64)>,
}

/// Whether the recorder knows an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryStatus {
    /// Nobody has applied it before.
    News,
    /// Another node has, or the same one before it started again.
    Known,
    /// The index had another entry before, so the region has lost what it agreed on.
    Replaces,
}

impl AgreedRegion {
    /// A region that has agreed on nothing yet.
    pub fn new(name: RegionName) -> AgreedRegion {
        AgreedRegion::starting_from(Region::new(name))
    }

    /// A region whose log starts from this state.
    pub fn starting_from(region: Region) -> AgreedRegion {
        AgreedRegion {
            index: 0,
            region,
            entries: BTreeMap::new(),
        }
    }

    /// The newest value.
    pub fn region(&self) -> &Region {
        &self.region
    }

    /// Until when a value was the newest that ends at this place of the log, in
    /// milliseconds since the history began; nothing if it still is.
    pub fn newest_until_ms(&self, index: u64) -> Option<i64> {
        superseded_ms(&self.entries, index)
    }

    /// A node has applied an entry.
    pub fn applied(&mut self, index: u64, bytes: &[u8], after: &Region, at_ms: i64) -> EntryStatus {
        let mut digest = DefaultHasher::new();
        bytes.hash(&mut digest);
        let digest = digest.finish();
        let entry = match self.entries.get(&index) {
            Some((known, _)) if *known == digest => return EntryStatus::Known,
            Some(_) => {
                self.entries.split_off(&index);
                EntryStatus::Replaces
            }
            // Part of a snapshot that this node got.
            None if index <= self.index => return EntryStatus::Known,
            None => EntryStatus::News,
        };
        self.entries.insert(index, (digest, at_ms));
        self.index = index;
        self.region = after.clone();
        entry
    }
}

/// When the first entry after this place of the log was applied, if one was.
pub fn superseded_ms<E>(entries: &BTreeMap<u64, (E, i64)>, index: u64) -> Option<i64> {
    let mut later = entries.range(index.saturating_add(1)..);
    later.next().map(|(_, (_, at_ms))| *at_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_is_news_once_and_another_one_in_its_place_is_noticed() {
        let name: RegionName = "us-east-1".parse().unwrap();
        let region = Region::new(name.clone());
        let mut agreed = AgreedRegion::new(name);
        assert_eq!(agreed.applied(2, b"a", &region, 1), EntryStatus::News);
        assert_eq!(agreed.applied(3, b"b", &region, 2), EntryStatus::News);
        assert_eq!(agreed.applied(2, b"a", &region, 3), EntryStatus::Known);
        assert_eq!(agreed.applied(2, b"c", &region, 4), EntryStatus::Replaces);
        assert_eq!(agreed.applied(2, b"c", &region, 5), EntryStatus::Known);
        assert_eq!(agreed.applied(3, b"b", &region, 6), EntryStatus::News);
        let until = [1, 2, 3].map(|index| agreed.newest_until_ms(index));
        assert_eq!(until, [Some(4), Some(6), None]);
    }
}
