//! The state machine of the Raft log: decodes each entry, applies it to the region, and publishes
//! the new state.

use std::sync::Arc;

use bytes::Bytes;
use meridian_compat::log_entry;
use meridian_kms::{CommitResult, Region};
use meridian_raft::{Machine, Record, State};
use tokio::sync::watch;

use crate::audit::audit_log::AuditLog;
use crate::recorder::Recorder;
use crate::routing::generation::Generation;
use crate::state::region_states::RegionStates;
use crate::state::state_history::{PastState, StateHistory};
use crate::time::emulated_clock::EmulatedClock;

/// Applies committed entries and publishes each new value of the region.
pub struct RegionMachine {
    region: Region,
    view: watch::Sender<Arc<Region>>,
    states: Arc<RegionStates>,
    recorder: Option<(Arc<Recorder>, usize)>,
    audit: Option<Arc<AuditLog>>,
    clock: EmulatedClock,
    is_in_process: bool,
    pub history: StateHistory,
}

impl RegionMachine {
    /// Starts with an empty region, which the log or a snapshot brings up to date. The receiver
    /// gets every new state.
    pub fn new(
        region: Region,
        generation: &Generation,
        audit: Option<Arc<AuditLog>>,
        clock: EmulatedClock,
    ) -> (RegionMachine, watch::Receiver<Arc<Region>>) {
        let (view, published) = watch::channel(Arc::new(region.clone()));
        generation.states.add(&published.borrow());
        let recorder = generation.recorder.clone().map(|recorder| {
            let place = recorder.place(region.name());
            (recorder, place)
        });
        let machine = RegionMachine {
            region,
            view,
            states: generation.states.clone(),
            recorder,
            audit,
            clock,
            is_in_process: generation.directory.is_in_process(),
            history: StateHistory::default(),
        };
        (machine, published)
    }

    fn publish(&mut self) {
        match self.is_in_process {
            true => self.clock.restore_date(self.region.skipped_ms()),
            // The node may have missed a skip.
            false => self.clock.jump_to(self.region.skipped_ms()),
        }
        self.states.deduplicate(&mut self.region);
        let region = Arc::new(self.region.clone());
        self.states.update(&region);
        self.view.send_replace(region);
    }
}

impl Machine for RegionMachine {
    type Outcome = CommitResult;
    type State = RegionState;

    fn apply(&mut self, entries: Vec<(u64, Bytes)>) -> Vec<CommitResult> {
        let incarnation = self.region.position().incarnation;
        let apply = |(index, bytes): (u64, Bytes)| {
            // Without this committed entry the node would disagree with the others, so it has to
            // stop.
            let apply_to = |region: &mut Region| {
                let outcome = log_entry::apply(region, &bytes)
                    .unwrap_or_else(|error| panic!("log entry {index} cannot be read: {error}"));
                self.history.record(|| PastState {
                    at_ms: self.clock.elapsed_ms(),
                    log_index: index,
                    region: Arc::new(region.clone()),
                });
                outcome
            };
            if self.recorder.is_none() && self.audit.is_none() {
                return apply_to(&mut self.region);
            }
            let before = self.region.clone();
            let outcome = apply_to(&mut self.region);
            let step = (&before, &self.region);
            if let Some((recorder, place)) = &self.recorder {
                recorder.applied(*place, index, &bytes, step, &outcome);
            }
            if let Some(audit) = &self.audit {
                audit.applied(index, &before, &self.region);
            }
            outcome
        };
        let outcomes = entries.into_iter().map(apply).collect();
        if self.region.position().incarnation > incarnation {
            warn_of_put_back(&self.region);
        }
        self.publish();
        outcomes
    }

    fn state(&self) -> RegionState {
        RegionState(self.region.clone())
    }

    fn restore(&mut self, state: &RegionState) {
        self.region = state.0.clone();
        self.publish();
    }
}

/// Says what has happened, and what the user has to do about it.
fn warn_of_put_back(region: &Region) {
    let awaited: Vec<&str> = region.awaited().map(|it| it.as_str()).collect();
    tracing::warn!(
        region = %region.name(),
        waits_for = %awaited.join(","),
        "this region was restored to an earlier state, for example from a backup: other regions \
         have changes that it lacks. It is recovering its multi-Region keys from them, and is not \
         the primary region of any until all regions have responded. Lost imported key material \
         shows as PENDING_IMPORT and must be imported again. All other data stays as restored"
    );
}

/// A region at one moment.
pub struct RegionState(pub Region);

impl State for RegionState {
    fn changed_records(
        &self,
        earlier: Option<&Self>,
        each: &mut dyn FnMut(Vec<u8>, Option<Vec<u8>>),
    ) {
        self.0.changed_records(earlier.map(|it| &it.0), each);
    }

    fn from_records(records: &[Record]) -> anyhow::Result<Self> {
        let region = Region::from_records(records.iter().map(|(key, value)| (key, value)))?;
        Ok(RegionState(region))
    }
}

#[cfg(test)]
mod tests {
    use meridian_kms::{Change, Entry, Timestamp};

    use super::*;

    /// Two nodes of one region in one process.
    fn machines() -> [RegionMachine; 2] {
        let region = Region::new("us-east-1".parse().unwrap());
        let states = Arc::new(RegionStates::default());
        states.add(&Arc::new(region.clone()));
        [(); 2].map(|()| RegionMachine {
            history: StateHistory::default(),
            region: region.clone(),
            view: watch::Sender::new(Arc::new(region.clone())),
            states: states.clone(),
            recorder: None,
            audit: None,
            clock: EmulatedClock::default(),
            is_in_process: true,
        })
    }

    fn create_key(index: u64, description: &str) -> (u64, Bytes) {
        let request = serde_json::json!({"CreateKey": {
            "key": format!("000000000000/00000000-0000-4000-8000-{index:012}"),
            "origin": "EXTERNAL",
            "multi_region": false,
            "description": description,
            "tags": {},
        }});
        let entry = Entry::new(
            Timestamp(1),
            1,
            Change::Request(serde_json::from_value(request).unwrap()),
        );
        (index, entry.encode().into())
    }

    #[test]
    fn a_node_shares_the_keys_of_another_once_it_has_applied_the_same_entries() {
        let [mut leader, mut follower] = machines();
        leader.apply(vec![create_key(1, ""), create_key(2, "")]);
        follower.apply(vec![create_key(1, "")]);
        assert_eq!(follower.view.borrow().keys().len(), 1);
        follower.apply(vec![create_key(2, "")]);
        assert!(follower.region.keys().ptr_eq(leader.region.keys()));
        assert!(follower.view.borrow().keys().ptr_eq(leader.region.keys()));
        leader.apply(vec![create_key(3, "")]);
        assert_eq!(follower.view.borrow().keys().len(), 2);
    }

    #[test]
    fn nodes_that_disagree_at_the_same_position_keep_their_own_states() {
        let [mut one, mut other] = machines();
        one.apply(vec![create_key(1, "one")]);
        other.apply(vec![create_key(1, "other")]);
        assert_eq!(one.region.position(), other.region.position());
        assert!(one.region != other.region);
    }
}
