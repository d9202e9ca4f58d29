//! The faults of a run, indexed by region and time.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_chaos::explain::RequestOutcome;
use meridian_chaos::{Fault, Faults};
use meridian_judge::history::{FaultSite, HistoryEvent};
use meridian_proto::proto_json::from_json;

use crate::application::requests::Outcome;

/// All faults, in the order in which they began.
#[derive(Default)]
pub(super) struct FaultLog {
    pub(super) all: Vec<LoggedFault>,
    /// Indexes of the faults whose end has not been seen, by ID.
    active: BTreeMap<String, usize>,
    /// The index of the last fault with each ID. Its effect can outlast it.
    latest: BTreeMap<String, usize>,
    /// The active faults that can be parsed.
    pub(super) current: Faults,
}

pub(super) struct LoggedFault {
    pub(super) id: String,
    pub(super) kind: String,
    pub(super) site: FaultSite,
    /// Nothing for a process that was down.
    pub(super) fault: Option<Fault>,
    pub(super) began_ms: i64,
    pub(super) ended_ms: Option<i64>,
    /// How often it had an effect. Only the event of its end says so.
    pub(super) effects: Option<u64>,
    pub(super) prolonged_waits: u64,
}

/// The faults that touch one region, in the order in which they began.
pub(super) struct RegionFaults<'a> {
    faults: Vec<&'a LoggedFault>,
    /// For each, the last one before it that ends later. These links only lead through faults that
    /// are active at the same time, so a search does not slow down as a run gets longer.
    outlasted_by: Vec<Option<usize>>,
}

impl FaultLog {
    pub(super) fn see(&mut self, event: &HistoryEvent) {
        match event {
            HistoryEvent::FaultBegan {
                at_ms,
                id,
                kind,
                site,
                fault,
            } => {
                if let Some(replaced) = self.active.insert(id.clone(), self.all.len()) {
                    self.all[replaced].ended_ms = Some(*at_ms);
                }
                self.latest.insert(id.clone(), self.all.len());
                let fault = from_json("Fault", &fault.to_string()).ok();
                let fault = fault.and_then(|it| Fault::from_proto(it, id.clone(), 0).ok());
                if let Some(fault) = &fault {
                    self.current.add(fault.clone());
                }
                self.all.push(LoggedFault {
                    id: id.clone(),
                    kind: kind.clone(),
                    site: *site,
                    fault,
                    began_ms: *at_ms,
                    ended_ms: None,
                    effects: None,
                    prolonged_waits: 0,
                });
            }
            HistoryEvent::FaultEnded { at_ms, id, struck } => {
                self.current.remove(id);
                if let Some(index) = self.active.remove(id) {
                    self.all[index].ended_ms = Some(*at_ms);
                    self.all[index].effects = Some(*struck);
                }
            }
            HistoryEvent::Waited { wait, .. } => {
                for index in wait.faults.iter().filter_map(|it| self.latest.get(it)) {
                    self.all[*index].prolonged_waits += 1;
                }
            }
            HistoryEvent::Reset { at_ms } => {
                self.current.clear();
                for index in std::mem::take(&mut self.active).into_values() {
                    self.all[index].ended_ms = Some(*at_ms);
                }
            }
            _ => {}
        }
    }

    /// Replaces the IDs of faults with their indexes.
    pub(super) fn resolve(&self, outcome: &RequestOutcome) -> Outcome {
        let faults = outcome.faults.iter().filter_map(|it| self.latest.get(it));
        Outcome {
            faults: faults.copied().collect(),
            explanation: outcome.explanation.clone().map(Arc::new),
        }
    }

    pub(super) fn in_region(&self, region: usize) -> RegionFaults<'_> {
        let mut found = RegionFaults {
            faults: Vec::new(),
            outlasted_by: Vec::new(),
        };
        for fault in self.all.iter().filter(|it| it.touches(region)) {
            let ends_later = |it: &usize| found.faults[*it].end_ms() > fault.end_ms();
            let longer = found.search(found.faults.len()).find(ends_later);
            found.faults.push(fault);
            found.outlasted_by.push(longer);
        }
        found
    }
}

impl LoggedFault {
    pub(super) fn touches(&self, region: usize) -> bool {
        match self.site {
            FaultSite::Everywhere => true,
            FaultSite::Region(at) | FaultSite::Around(at) => at == region,
            FaultSite::Link(from, to) => from == region || to == region,
        }
    }

    pub(super) fn end_ms(&self) -> i64 {
        self.ended_ms.unwrap_or(i64::MAX)
    }
}

impl RegionFaults<'_> {
    /// When the last of the faults ends that began before this time.
    pub(super) fn healed_ms(&self, before_ms: i64) -> Option<i64> {
        let begun = self.faults.partition_point(|it| it.began_ms < before_ms);
        self.search(begun).last().map(|it| self.faults[it].end_ms())
    }

    /// Of the first `count` faults, the last one and then those that end later and later.
    fn search(&self, count: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(count.checked_sub(1), |it| self.outlasted_by[*it])
    }
}
