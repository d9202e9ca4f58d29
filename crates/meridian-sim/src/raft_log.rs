//! A region's committed entries with the state after each. Compaction bounds its memory.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use meridian_kms::{Entry, Region};

/// The least number of entries between two compactions.
const COMPACTION_INTERVAL: usize = 512;

/// The first entry has the index 1. The state at index 0 is that of an empty log.
pub struct RaftLog {
    initial: Arc<Region>,
    /// The entries up to this index were removed, except for the pinned ones.
    compacted: usize,
    recent: Vec<(Entry, Arc<Region>)>,
    /// Older entries that a lagging node still needs, by index.
    pinned: BTreeMap<usize, (Entry, Arc<Region>)>,
    next_compaction: usize,
}

impl RaftLog {
    pub fn new(initial: Region) -> RaftLog {
        RaftLog {
            initial: Arc::new(initial),
            compacted: 0,
            recent: Vec::new(),
            pinned: BTreeMap::new(),
            next_compaction: COMPACTION_INTERVAL,
        }
    }

    /// The index of the last entry.
    pub fn len(&self) -> usize {
        self.compacted + self.recent.len()
    }

    pub fn push(&mut self, entry: Entry, state: Region) {
        self.recent.push((entry, Arc::new(state)));
    }

    /// Whether the log still has every entry after this index.
    pub fn has_all_after(&self, index: usize) -> bool {
        index >= self.compacted
    }

    pub fn entry(&self, index: usize) -> &Entry {
        &self.get(index).0
    }

    pub fn state(&self, index: usize) -> &Arc<Region> {
        match index {
            0 => &self.initial,
            _ => &self.get(index).1,
        }
    }

    fn get(&self, index: usize) -> &(Entry, Arc<Region>) {
        match index.checked_sub(self.compacted + 1) {
            Some(offset) => &self.recent[offset],
            None => &self.pinned[&index],
        }
    }

    pub fn truncate(&mut self, length: usize) {
        let kept = length.checked_sub(self.compacted);
        self.recent
            .truncate(kept.expect("compaction keeps what a restore needs"));
    }

    pub fn needs_compaction(&self) -> bool {
        self.len() >= self.next_compaction
    }

    /// Removes the entries up to `index`, except for those in use.
    pub fn compact(&mut self, index: usize, in_use: &[RangeInclusive<usize>]) {
        let is_used = |index: &usize| in_use.iter().any(|range| range.contains(index));
        let count = index.saturating_sub(self.compacted);
        let removed = (self.compacted + 1..).zip(self.recent.drain(..count));
        self.pinned.retain(|index, _| is_used(index));
        self.pinned
            .extend(removed.filter(|(index, _)| is_used(index)));
        self.compacted += count;
        let kept = self.recent.len() + self.pinned.len();
        self.next_compaction = self.len() + COMPACTION_INTERVAL.max(kept / 4);
    }
}
