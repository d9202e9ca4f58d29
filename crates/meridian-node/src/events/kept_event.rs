//! An event while it waits in memory for a reader, who mostly never comes.

use std::sync::Arc;

use meridian_judge::history::HistoryEvent;
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_kms::{Key, KeyRef, Region, RegionName, Timestamp};

use crate::events::event::Event;

#[derive(Clone)]
pub enum KeptEvent {
    /// A key is new or has changed. The region has the same key in memory, and a snapshot of it
    /// would take as much again.
    KeyChanged {
        at_ms: i64,
        /// The region, by its place in the list.
        place: usize,
        name: RegionName,
        /// The region's time.
        now: Timestamp,
        key: Arc<Key>,
    },
    Other(Box<Event>),
}

impl KeptEvent {
    /// What [`HistoryEvent::of_commit`] gives; none if that is more than `most` events.
    pub fn of_keys(
        at_ms: i64,
        place: usize,
        (before, after): (&Region, &Region),
        most: usize,
    ) -> Option<Vec<KeptEvent>> {
        // Known without comparing any keys.
        if after.keys().len().abs_diff(before.keys().len()) > most {
            return None;
        }
        let difference = after.difference(before);
        if difference.changed.len() + difference.gone.len() > most {
            return None;
        }
        let changed = |key: &Arc<Key>| KeptEvent::KeyChanged {
            at_ms,
            place,
            name: after.name().clone(),
            now: after.now(),
            key: key.clone(),
        };
        let region = place;
        let gone = |key| Event::from(HistoryEvent::Gone { at_ms, region, key }).into();
        let changed = difference.changed.into_iter().map(changed);
        Some(
            changed
                .chain(difference.gone.into_iter().map(gone))
                .collect(),
        )
    }

    /// As [`Event::key`].
    pub fn key(&self) -> Option<KeyRef> {
        match self {
            KeptEvent::KeyChanged { key, .. } => Some(key.key),
            KeptEvent::Other(event) => event.key(),
        }
    }

    pub fn into_event(self) -> Event {
        match self {
            KeptEvent::KeyChanged {
                at_ms,
                place: region,
                name,
                now,
                key,
            } => {
                let key = Arc::new(KeySnapshot::at(&key, &name, now));
                HistoryEvent::Saw { at_ms, region, key }.into()
            }
            KeptEvent::Other(event) => *event,
        }
    }
}

impl From<Event> for KeptEvent {
    fn from(event: Event) -> KeptEvent {
        KeptEvent::Other(Box::new(event))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kept_change_of_a_key_takes_at_most_64_bytes() {
        assert!(size_of::<KeptEvent>() <= 64, "{}", size_of::<KeptEvent>());
    }
}
