//! The events that follow from a commit, and from a fact that one region sends to another.

use std::sync::Arc;

use meridian_kms::Fact;
use meridian_kms::Region;

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;

impl HistoryEvent {
    /// Every key that one committed entry has changed, then those that it has
    /// deleted for good.
    pub fn of_commit(
        at_ms: i64,
        region: usize,
        before: &Region,
        after: &Region,
    ) -> Vec<HistoryEvent> {
        let difference = after.difference(before);
        let saw = difference.changed.into_iter().map(|key| HistoryEvent::Saw {
            at_ms,
            region,
            key: Arc::new(KeySnapshot::of(key, after)),
        });
        let gone = difference
            .gone
            .into_iter()
            .map(|key| HistoryEvent::Gone { at_ms, region, key });
        saw.chain(gone).collect()
    }

    /// A fact that came from another region; `canary` says that bytes of an
    /// imported material are known to be in it.
    pub fn of_fact(at_ms: i64, from: usize, to: usize, fact: &Fact, canary: bool) -> HistoryEvent {
        let sealed = match fact {
            Fact::Shared(fact) => fact.sealed.len(),
            Fact::Report(_) | Fact::Account { .. } => 0,
        };
        HistoryEvent::Told {
            at_ms,
            from,
            to,
            key: fact.key(),
            sealed,
            canary,
        }
    }
}
