//! Finds what led to a violation. An event can lead to a later one in the same region, or in a
//! region that received a fact from there in between (Lamport's happened-before, for one key).

use std::collections::{BTreeMap, BTreeSet};

use meridian_chaos::explain;
use meridian_kms::{KeyRef, RegionName};
use serde::Serialize;

use crate::history::{FaultSite, HistoryEvent, Invoked};
use crate::narration::Narration;

/// Only the last causes are shown, up to this many.
const CAUSES_MAX: usize = 30;

/// One event of the past.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Cause {
    /// When, in virtual milliseconds, if it says so.
    pub at_ms: Option<i64>,
    /// Its line in the file of the history, counted from 1.
    pub line: usize,
    /// The regions that it concerns.
    pub regions: Vec<RegionName>,
    /// What happened, in words.
    pub what: String,
}

/// The past of one event.
pub(crate) struct Causes<'a> {
    names: &'a [RegionName],
    past: &'a [HistoryEvent],
    calls: BTreeMap<u64, &'a Invoked>,
    refused: BTreeSet<u64>,
}

impl<'a> Causes<'a> {
    /// `past` ends with the event that broke the promise.
    pub(crate) fn new(names: &'a [RegionName], past: &'a [HistoryEvent]) -> Causes<'a> {
        let invoked = past.iter().filter_map(|seen| match seen {
            HistoryEvent::Invoke(invoked) => Some((invoked.call, invoked)),
            _ => None,
        });
        let refused = past.iter().filter_map(|seen| match seen {
            HistoryEvent::Fail { call, .. } => Some(*call),
            _ => None,
        });
        Causes {
            names,
            past,
            calls: invoked.collect(),
            refused: refused.collect(),
        }
    }

    /// What led to the last event, itself included, and the key that it is about. If no key or
    /// regions are given, those of the event are taken.
    pub(crate) fn of_last(
        &self,
        key: Option<KeyRef>,
        regions: &[usize],
    ) -> (Option<KeyRef>, Vec<Cause>) {
        let Some(last) = self.past.last() else {
            return (key, Vec::new());
        };
        let mut concerned: BTreeSet<usize> = regions.iter().copied().collect();
        let mut key = key;
        if concerned.is_empty() {
            concerned.extend(self.regions_of(last));
            key = key.or_else(|| self.key_of(last));
        }
        let mut chosen = Vec::new();
        for (index, seen) in self.past.iter().enumerate().rev() {
            let is_last = index + 1 == self.past.len();
            if is_last || self.leads_on(seen, key, &mut concerned) {
                chosen.push(index);
            }
            // Nothing before a reset has an effect after it.
            let is_start = !is_last && matches!(seen, HistoryEvent::Reset { .. });
            if is_start || chosen.len() == CAUSES_MAX {
                break;
            }
        }
        chosen.reverse();
        let narration = Narration::new(self.names, self.past);
        let cause = |index: usize| Cause {
            at_ms: self.past[index].at_ms(),
            line: index + 2,
            regions: self.region_names(&self.past[index]),
            what: narration.words(index),
        };
        (key, chosen.into_iter().map(cause).collect())
    }

    /// Whether this event can have led to later events in these regions. Going backwards, a region
    /// that sent a fact to one of them becomes one of them.
    fn leads_on(
        &self,
        seen: &HistoryEvent,
        key: Option<KeyRef>,
        concerned: &mut BTreeSet<usize>,
    ) -> bool {
        let about = self.key_of(seen);
        let of_key = key.is_none() || about == key;
        match seen {
            HistoryEvent::Told { from, to, .. } => {
                let told = of_key && concerned.contains(to);
                if told {
                    concerned.insert(*from);
                }
                told
            }
            HistoryEvent::FaultBegan { site, .. } => matters(*site, concerned),
            HistoryEvent::Restarted { region, .. } | HistoryEvent::PutBack { region, .. } => {
                concerned.contains(region)
            }
            HistoryEvent::FaultEnded { .. } | HistoryEvent::Healed { .. } => false,
            // The explanation of a stale answer names the write that it missed.
            HistoryEvent::Outcome { call, outcome, .. } => {
                let explanation = outcome.explanation.as_ref();
                self.past.last().and_then(HistoryEvent::call) == Some(*call)
                    && explanation.is_some_and(|it| it.cause == explain::Cause::StaleRead)
            }
            HistoryEvent::OtherRequest { .. }
            | HistoryEvent::Waited { .. }
            | HistoryEvent::RunEnded { .. } => false,
            _ if seen.call().is_some_and(|call| !self.has_effect(call)) => false,
            _ => of_key && self.regions_of(seen).any(|it| concerned.contains(&it)),
        }
    }

    /// Reads and refused calls lead to nothing, except for the call that broke the promise.
    fn has_effect(&self, call: u64) -> bool {
        let writes = self
            .calls
            .get(&call)
            .is_some_and(|it| it.operation.is_write());
        let last = self.past.last().and_then(HistoryEvent::call);
        last == Some(call) || writes && !self.refused.contains(&call)
    }

    /// The key that an event concerns.
    fn key_of(&self, seen: &HistoryEvent) -> Option<KeyRef> {
        match seen {
            HistoryEvent::Saw { key, .. } => Some(key.key),
            HistoryEvent::Gone { key, .. } | HistoryEvent::Told { key, .. } => Some(*key),
            _ => self.calls.get(&seen.call()?)?.key,
        }
    }

    /// The regions in which an event happened.
    fn regions_of(&self, seen: &HistoryEvent) -> impl Iterator<Item = usize> {
        let invoked = seen.call().and_then(|call| self.calls.get(&call));
        let called = invoked.map(|invoked| invoked.region);
        // A region that a call only names takes no part in it yet.
        let own = match seen {
            HistoryEvent::Invoke(_) | HistoryEvent::Healed { .. } => None,
            _ => Some(seen.regions()),
        };
        own.into_iter().flatten().chain(called)
    }

    fn region_names(&self, seen: &HistoryEvent) -> Vec<RegionName> {
        let names = self.regions_of(seen).map(|it| self.names.get(it).cloned());
        names.flatten().collect()
    }
}

fn matters(site: FaultSite, concerned: &BTreeSet<usize>) -> bool {
    match site {
        FaultSite::Everywhere => true,
        FaultSite::Region(region) | FaultSite::Around(region) => concerned.contains(&region),
        FaultSite::Link(from, to) => concerned.contains(&from) && concerned.contains(&to),
    }
}
