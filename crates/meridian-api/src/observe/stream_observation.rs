//! `StreamObservation`: follows an open stream. The request log gets a record when the stream opens,
//! and another if it fails. The metrics count it once, when it ends.

use std::sync::Arc;
use std::time::Instant;

use crate::backend::outcome_slot::OutcomeSlot;
use crate::error::call_error::CallError;
use crate::observe::observer::Observer;
use crate::observe::request_record::RequestRecord;
use crate::request::request_id;

pub(crate) struct StreamObservation {
    pub(super) observer: Arc<dyn Observer>,
    pub(super) started: Instant,
    pub(super) region: String,
    pub(super) operation: &'static str,
    pub(super) outcome: &'static str,
    pub(super) slot: OutcomeSlot,
    pub(super) is_lookup: bool,
    /// Set if the request log has sampled the request.
    pub(super) log_record: Option<Box<RequestRecord>>,
}

impl StreamObservation {
    pub(crate) fn fail(&mut self, error: &CallError) {
        self.outcome = error.code();
        if let Some(record) = &mut self.log_record {
            // Readers of the log tell records apart by their IDs.
            record.id = request_id::fresh().to_string();
            record.set_error(error.message().as_deref(), error.reason());
        }
        self.log();
    }

    pub(super) fn log(&self) {
        if let Some(mut record) = self.log_record.clone() {
            record.lookup = self.is_lookup;
            record.set_explanation(&self.slot);
            record.end(&self.region, self.operation, self.outcome, self.started);
            self.observer.log(*record);
        }
    }
}

impl Drop for StreamObservation {
    fn drop(&mut self) {
        let labels = (&*self.region, self.operation, self.outcome);
        self.observer.count(labels, self.is_lookup, self.started);
    }
}
