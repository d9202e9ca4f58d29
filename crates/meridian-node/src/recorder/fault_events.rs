//! Faults in a history: when each begins and ends, and where it is wrong.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_chaos::Fault;
use meridian_judge::history::HistoryEvent;

use crate::faults::active_faults::ActiveFaults;
use crate::faults::active_faults::active;
use crate::recorder::Recorder;

/// Writes down faults as they begin and end, until it is dropped.
pub async fn follow_faults(recorder: Arc<Recorder>, faults: ActiveFaults) {
    let mut changes = faults.follow();
    loop {
        let written = recorder.write_faults(&faults);
        tokio::select! {
            () = faults.until(|set, now| active(set, now) != written) => {}
            // Whoever changed them may have written a fault that has ended since.
            _ = changes.changed() => {}
        }
    }
}

impl Recorder {
    /// Writes which faults have ended and begun since the last call. Returns the active ones.
    pub fn write_faults(&self, counted: &ActiveFaults) -> BTreeMap<String, Fault> {
        let mut state = self.state();
        let after = active(&counted.current(), counted.clock.now_ms());
        let before = std::mem::replace(&mut state.faults, after.clone());
        let at_ms = state.journal.now_ms();
        for (id, fault) in &before {
            if after.get(id) != Some(fault) {
                let by_being_there = u64::from(self.writes_of(fault));
                let struck = counted.take_strikes(id) + by_being_there;
                let id = id.clone();
                let ended = HistoryEvent::FaultEnded { at_ms, id, struck };
                state.journal.write(&ended);
            }
        }
        for (id, fault) in &after {
            if before.get(id) != Some(fault) {
                let began =
                    HistoryEvent::fault_began(at_ms, fault, fault.details(), &self.regions());
                state.journal.write(&began);
            }
        }
        if let Some(mut waits) = state.wait_log().filter(|_| before != after) {
            waits.refresh_streams(|_| true);
        }
        after
    }

    /// Does a fault strike a node, by being there, whose doings it writes down?
    fn writes_of(&self, fault: &Fault) -> bool {
        let own = self.only.as_ref();
        fault.is_condition()
            && own.is_none_or(|(region, node)| fault.is_at_node(region.as_str(), *node))
    }
}
