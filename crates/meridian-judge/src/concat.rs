//! Joins the histories of several clusters into one, as if one cluster had been reset between them.

use std::collections::BTreeSet;

use meridian_kms::RegionName;

use crate::History;
use crate::history::{FaultSite, HistoryEvent, Returned};

impl History {
    /// The histories one after the other, with a [`HistoryEvent::Reset`] between them. Regions are
    /// matched by name, and all are there from the start. Call numbers and times continue. A fault
    /// that is still active ends before the reset.
    pub fn concat(histories: Vec<History>) -> History {
        let mut regions: Vec<RegionName> = Vec::new();
        for name in histories.iter().flat_map(|it| &it.regions) {
            if !regions.contains(name) {
                regions.push(name.clone());
            }
        }
        let mut seen = Vec::new();
        let mut active_faults = BTreeSet::new();
        let (mut at_ms, mut next_call) = (0, 0);
        for (index, history) in histories.into_iter().enumerate() {
            if index > 0 {
                let struck = 0;
                let ended = std::mem::take(&mut active_faults).into_iter();
                seen.extend(ended.map(|id| HistoryEvent::FaultEnded { at_ms, id, struck }));
                seen.push(HistoryEvent::Reset { at_ms });
            }
            let place = |name| regions.iter().position(|it| it == name);
            let shift = Shift {
                places: history.regions.iter().filter_map(place).collect(),
                regions: regions.len(),
                ms: at_ms,
                calls: next_call,
            };
            at_ms += history.end_ms();
            for mut event in history.seen {
                match &event {
                    HistoryEvent::RegionAdded { .. } => continue,
                    HistoryEvent::FaultBegan { id, .. } => active_faults.insert(id.clone()),
                    HistoryEvent::FaultEnded { id, .. } => active_faults.remove(id),
                    _ => false,
                };
                shift.apply(&mut event);
                next_call = next_call.max(event.call().map_or(0, |call| call + 1));
                seen.push(event);
            }
        }
        History { regions, seen }
    }
}

/// How the numbers in one history map to those in the joined one.
struct Shift {
    /// The new index of each region.
    places: Vec<usize>,
    /// How many regions the joined history has.
    regions: usize,
    ms: i64,
    calls: u64,
}

impl Shift {
    fn apply(&self, event: &mut HistoryEvent) {
        if let Some(at_ms) = event.at_ms() {
            event.set_at_ms(at_ms + self.ms);
        }
        let renumber = |region: &mut usize| *region = self.places[*region];
        match event {
            HistoryEvent::Invoke(call) => {
                call.call += self.calls;
                call.as_of_ms = call.as_of_ms.map(|ms| ms + self.ms);
                renumber(&mut call.region);
                call.to.iter_mut().for_each(renumber);
            }
            HistoryEvent::Ok(Returned { call, .. })
            | HistoryEvent::Fail { call, .. }
            | HistoryEvent::Unknown { call, .. }
            | HistoryEvent::Outcome { call, .. }
            | HistoryEvent::Applied { call, .. } => *call += self.calls,
            HistoryEvent::Saw { region, .. }
            | HistoryEvent::OtherRequest { region, .. }
            | HistoryEvent::Gone { region, .. }
            | HistoryEvent::Restarted { region, .. }
            | HistoryEvent::PutBack { region, .. }
            | HistoryEvent::FaultBegan {
                site: FaultSite::Region(region) | FaultSite::Around(region),
                ..
            } => renumber(region),
            HistoryEvent::Told { from, to, .. }
            | HistoryEvent::FaultBegan {
                site: FaultSite::Link(from, to),
                ..
            } => {
                renumber(from);
                renumber(to);
            }
            HistoryEvent::Waited { wait, .. } => {
                wait.began_ms += self.ms;
                wait.ended_ms += self.ms;
            }
            HistoryEvent::Healed { due, .. } => {
                let before = std::mem::replace(due, vec![0; self.regions]);
                for (place, facts) in self.places.iter().zip(before) {
                    due[*place] = facts;
                }
            }
            HistoryEvent::FaultBegan {
                site: FaultSite::Everywhere,
                ..
            }
            | HistoryEvent::FaultEnded { .. }
            | HistoryEvent::RegionAdded { .. }
            | HistoryEvent::RunEnded { .. }
            | HistoryEvent::Reset { .. }
            | HistoryEvent::Restored { .. } => {}
        }
    }
}
