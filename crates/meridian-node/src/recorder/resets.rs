//! Resets and restored states in a history.

use std::sync::Arc;

use meridian_judge::history::HistoryEvent;
use meridian_kms::Region;

use crate::recorder::Recorder;
use crate::recorder::agreed::AgreedRegion;
use crate::state::region_states::States;

impl Recorder {
    /// Records a reset, and returns the recorder for what follows. Open calls end with an unknown
    /// outcome. This recorder writes nothing more, whatever the stopped nodes still tell it.
    pub fn reset(&self) -> Recorder {
        let mut state = self.state();
        let waits = state.end_waits();
        let at_ms = state.journal.now_ms();
        let mut open: Vec<u64> = state.open.values().copied().collect();
        open.sort_unstable();
        for call in open {
            let sound = false;
            state
                .journal
                .write(&HistoryEvent::Unknown { at_ms, call, sound });
        }
        state.journal.write(&HistoryEvent::Reset { at_ms });
        let (journal, fingerprints) = (state.journal.hand_over(), Arc::clone(&self.fingerprints));
        let next = Recorder::new(journal, &self.regions(), self.only.clone(), fingerprints);
        next.state().calls = state.calls;
        next.state().clients = state.clients.clone();
        if let Some(waits) = waits {
            next.begin_run(waits.faults);
        }
        next
    }

    /// The regions are about to start from these states.
    pub fn restored(&self, states: &States) {
        let mut state = self.state();
        let at_ms = state.journal.now_ms();
        let mut seen = Vec::new();
        for (name, region) in states {
            let (place, empty) = (self.place(name), Region::new(name.clone()));
            state.agreed[place] = AgreedRegion::starting_from(Region::clone(region));
            seen.extend(HistoryEvent::of_commit(at_ms, place, &empty, region));
        }
        if !seen.is_empty() {
            let keys = seen.len();
            state.journal.write(&HistoryEvent::Restored { at_ms, keys });
            seen.iter().for_each(|it| state.journal.write(it));
        }
    }
}
