//! Records the outcomes of requests, and the faults that never are among the cluster's active ones.

use meridian_chaos::Fault;
use meridian_chaos::explain::RequestOutcome;
use meridian_judge::history::HistoryEvent;
use meridian_kms::{RegionName, shortened};

use crate::recorder::{Recorder, State};

/// A client of STS or IAM can send any name.
const OPERATION_BYTES_MAX: usize = 128;

impl State {
    pub(super) fn write_outcome(&mut self, call: u64, outcome: &RequestOutcome) {
        let (at_ms, outcome) = (self.journal.now_ms(), Box::new(outcome.clone()));
        self.journal.write(&HistoryEvent::Outcome {
            at_ms,
            call,
            outcome,
        });
    }
}

impl Recorder {
    /// A request to STS or IAM has ended, or a message of a stream.
    pub fn other_request(
        &self,
        region: &RegionName,
        (operation, invocation): (&str, Option<&str>),
        code: Option<&str>,
        outcome: &RequestOutcome,
    ) {
        let region = self.place(region);
        let journal = &mut self.state().journal;
        journal.write(&HistoryEvent::OtherRequest {
            at_ms: journal.now_ms(),
            region,
            operation: shortened(operation.to_owned(), OPERATION_BYTES_MAX),
            invocation: invocation.map(str::to_owned),
            code: code.map(str::to_owned),
            outcome: Box::new(outcome.clone()),
        });
    }

    /// For a fault that acts once, or whose scope is a test.
    pub fn fault_began(&self, fault: &Fault) {
        let journal = &mut self.state().journal;
        let at_ms = journal.now_ms();
        journal.write(&HistoryEvent::fault_began(
            at_ms,
            fault,
            fault.details(),
            &self.regions(),
        ));
    }

    pub fn fault_ended(&self, id: &str, struck: u64) {
        let journal = &mut self.state().journal;
        let (at_ms, id) = (journal.now_ms(), id.to_owned());
        journal.write(&HistoryEvent::FaultEnded { at_ms, id, struck });
    }
}
