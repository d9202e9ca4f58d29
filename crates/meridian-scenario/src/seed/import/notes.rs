//! Counts where the seed file departs from the input.

use std::collections::BTreeMap;

/// Counts by the kind of thing, in the singular, and the reason.
pub type Counts = BTreeMap<(&'static str, &'static str), usize>;

#[derive(Default)]
pub struct Notes {
    /// What the input has and the seed file lacks.
    pub skipped: Counts,
    /// What the seed file needs and the input lacks.
    pub assumed: Counts,
}

impl Notes {
    pub(super) fn skip(&mut self, kind: &'static str, reason: &'static str) {
        *self.skipped.entry((kind, reason)).or_default() += 1;
    }

    pub(super) fn assume(&mut self, kind: &'static str, what: &'static str) {
        *self.assumed.entry((kind, what)).or_default() += 1;
    }
}
