//! `Observation`: follows one request, and reports it exactly once.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::request::Parts;
use http::{HeaderMap, HeaderValue};
use meridian_chaos::explain::Explanation;
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Reason, RegionName, Request, Response};

use crate::audit::pending_record::{AuditLog, PendingRecord};
use crate::backend::kms::Kms;
use crate::backend::outcome_slot::OutcomeSlot;
use crate::error::call_error::STALE;
use crate::error::message_size::http_message;
use crate::error::protocol_error::{CANCELLED, ProtocolError};
use crate::observe::observer::{Observer, RefusedCall};
use crate::observe::request_record::RequestRecord;
use crate::observe::stream_observation::StreamObservation;
use crate::request::lookup::{is_lookup_operation, is_own_client};
use crate::request::request_id::RequestId;

/// No key ARN is longer.
const KEY_ID_BYTES_MAX: usize = 128;

/// The operation of a request that names none that exists.
const UNKNOWN: &str = "Unknown";

/// Where a port reports its requests.
pub(crate) struct Observers {
    pub(crate) observer: Arc<dyn Observer>,
    pub(crate) audit_log: Option<AuditLog>,
    /// On a port for one region, even a request that cannot be read has that region.
    pub(crate) port_region: Option<RegionName>,
}

/// A request in flight. If its client disconnects, dropping this reports it as cancelled.
pub(crate) struct Observation<'a> {
    observer: &'a dyn Observer,
    started: Instant,
    pub(crate) request_id: RequestId,
    pub(crate) region: Option<RegionName>,
    pub(crate) operation: &'static str,
    pub(crate) outcome: &'static str,
    /// Where the region explains the request.
    pub(crate) slot: OutcomeSlot,
    key_id: Option<Box<str>>,
    query: Option<Box<QueryLabels>>,
    audit_record: Option<Box<PendingRecord>>,
    /// Set if the request log has sampled the request.
    log_record: Option<Box<RequestRecord>>,
    is_own_client: bool,
    is_reported: bool,
}

/// Replaces the region, operation and outcome for IAM and STS. Clients choose these freely, so the
/// metrics do not count them.
struct QueryLabels {
    region: String,
    action: String,
    outcome: String,
}

impl Observers {
    /// Starts to observe a request to KMS, IAM or STS.
    pub(crate) fn begin(&self, request_id: RequestId, head: &Parts) -> Observation<'_> {
        let mut observation = Observation::new(&*self.observer, request_id);
        observation.region.clone_from(&self.port_region);
        observation.is_own_client = is_own_client(&head.headers);
        observation.audit_record = self
            .audit_log
            .as_ref()
            .map(|it| it.begin(&request_id, head));
        if self.observer.samples(observation.started) {
            observation.log_record = Some(RequestRecord::begin(&request_id, &head.headers));
        }
        observation
    }
}

/// The metrics and the request log ignore administration.
struct NoObserver;

impl Observer for NoObserver {
    fn finished(&self, _: &str, _: &'static str, _: &'static str, _: Duration) {}
}

impl<'a> Observation<'a> {
    fn new(observer: &'a dyn Observer, request_id: RequestId) -> Observation<'a> {
        Observation {
            observer,
            started: Instant::now(),
            request_id,
            region: None,
            operation: UNKNOWN,
            outcome: CANCELLED,
            slot: OutcomeSlot::default(),
            key_id: None,
            query: None,
            audit_record: None,
            log_record: None,
            is_own_client: false,
            is_reported: false,
        }
    }

    /// Starts to observe a request about the cluster itself, for the audit log only.
    pub(crate) fn of_administration(
        operation: &'static str,
        request_id: RequestId,
        audit_record: Option<Box<PendingRecord>>,
    ) -> Observation<'a> {
        let mut observation = Observation::new(&NoObserver, request_id);
        observation.operation = operation;
        observation.audit_record = audit_record;
        observation
    }

    fn is_lookup(&self) -> bool {
        let operation = self.query.as_ref().map_or(self.operation, |it| &it.action);
        self.is_own_client && is_lookup_operation(operation)
    }

    /// Tells the region if the request is a lookup, so that a test run does not count it.
    pub(crate) fn mark_lookup(&self, caller: &mut Caller) {
        if self.is_lookup() {
            caller.invocation = Some(Caller::LOOKUP.to_owned());
        }
    }

    /// Tells Meridian's own clients that an error is stale, so that they retry no real one.
    pub(crate) fn mark_stale_error(&self, headers: &mut HeaderMap) {
        if !self.is_own_client || self.outcome == "ok" {
            return;
        }
        let explanation = self.slot.get().and_then(|it| it.explanation);
        if explanation
            .as_ref()
            .is_some_and(Explanation::is_stale_answer)
        {
            headers.insert(STALE, HeaderValue::from_static("true"));
        }
    }

    /// Adds a decoded request to KMS.
    pub(crate) fn set_request(&mut self, kms: &dyn Kms, caller: &Caller, request: &Request) {
        if request.operation().is_write() {
            let named = request.named_key();
            self.key_id = named
                .filter(|it| it.len() <= KEY_ID_BYTES_MAX)
                .map(Box::from);
        }
        if let (Some(record), Some(region)) = (&mut self.audit_record, &self.region) {
            record.set_request(kms, region, caller, request);
        }
        if let Some(record) = &mut self.log_record {
            record.set_request(kms, caller, request);
        }
    }

    pub(crate) fn set_response(&mut self, response: &Response) {
        self.outcome = "ok";
        if let Some(record) = &mut self.audit_record {
            record.set_response(response);
        }
        if let Some(record) = &mut self.log_record {
            record.set_response(response);
        }
    }

    /// The message and the reason are copied only for a log that keeps the request.
    pub(crate) fn set_error(
        &mut self,
        code: &'static str,
        message: Option<&str>,
        reason: Option<&Reason>,
    ) {
        let message = message.map(http_message);
        let message = message.as_deref();
        self.outcome = code;
        if code == ProtocolError::UnrecognizedClient.code() {
            self.explain_unknown_access_key(code);
        }
        if !self.is_lookup() {
            self.observer.refused(&RefusedCall {
                region: self.region.as_ref().map_or("", RegionName::as_str),
                operation: self.operation,
                key_id: self.key_id.as_deref(),
                code,
                message: message.unwrap_or_default(),
                reason,
                slot: &self.slot,
            });
        }
        if let Some(record) = &mut self.audit_record {
            record.set_error(message);
        }
        if self.log_record.is_none() && self.observer.samples_failure() {
            self.log_record = Some(RequestRecord::begin(&self.request_id, &HeaderMap::new()));
        }
        if let Some(record) = &mut self.log_record {
            record.set_error(message, reason);
        }
    }

    pub(crate) fn explain_unknown_access_key(&self, code: &str) {
        let signed_for = self.log_record.as_ref().and_then(|it| it.region.as_deref());
        if let Some(region) = self.region.as_ref().map(RegionName::as_str).or(signed_for) {
            let operation = self.query.as_ref().map_or(self.operation, |it| &it.action);
            self.observer
                .unknown_access_key(region, operation, code, &self.slot);
        }
    }

    pub(crate) fn set_protocol_error(&mut self, error: &ProtocolError) {
        self.set_error(error.code(), error.message(), None);
    }

    /// Marks the request as one to IAM or STS, with this `eventSource`.
    pub(crate) fn set_query_action(&mut self, source: &'static str, action: Option<&str>) {
        self.query = Some(Box::new(QueryLabels {
            region: String::new(),
            action: action.unwrap_or(UNKNOWN).to_owned(),
            outcome: CANCELLED.to_owned(),
        }));
        if let Some(record) = &mut self.audit_record {
            record.source = source;
        }
    }

    /// Adds an authenticated request to IAM or STS.
    pub(crate) fn set_query(
        &mut self,
        region: &str,
        caller: &Caller,
        now_ms: Option<i64>,
        request: &QueryRequest,
    ) {
        if let Some(query) = &mut self.query {
            region.clone_into(&mut query.region);
        }
        if let Some(record) = &mut self.audit_record {
            record.set_query(caller, now_ms, request);
        }
        if let Some(record) = &mut self.log_record {
            record.set_caller(caller);
        }
    }

    /// Adds the XML or the error that IAM or STS returned.
    pub(crate) fn set_query_result(&mut self, result: &Result<String, IamError>) {
        let Some(query) = &mut self.query else { return };
        match result {
            Ok(xml) => {
                "ok".clone_into(&mut query.outcome);
                if let Some(record) = &mut self.audit_record {
                    record.set_query_response(&query.action, xml);
                }
            }
            Err(error) => {
                query.outcome.clone_from(&error.code);
                if let Some(record) = &mut self.audit_record {
                    record.set_error(Some(&http_message(&error.message)));
                }
                if let Some(record) = &mut self.log_record {
                    record.set_error(Some(&error.message), error.reason.as_deref());
                }
            }
        }
    }

    /// The request has no counterpart in CloudTrail.
    pub(crate) fn skip_audit(&mut self) {
        self.audit_record = None;
    }

    /// The request has opened a stream, which reports to the observer from now on.
    pub(crate) fn open_stream(&mut self, observer: Arc<dyn Observer>) -> StreamObservation {
        self.is_reported = true;
        let stream = StreamObservation {
            observer,
            started: self.started,
            region: self.region.as_ref().map_or("", RegionName::as_str).into(),
            operation: self.operation,
            outcome: "ok",
            slot: self.slot.clone(),
            is_lookup: self.is_lookup(),
            log_record: self.log_record.take(),
        };
        stream.log();
        stream
    }

    /// Reports the request, unless that has happened already.
    ///
    /// # Errors
    /// Its audit record could not be written.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.is_reported, true) {
            return Ok(());
        }
        let (region, operation, outcome) = match &self.query {
            Some(query) => (&*query.region, &*query.action, &*query.outcome),
            None => {
                let region = self.region.as_ref().map_or("", RegionName::as_str);
                (region, self.operation, self.outcome)
            }
        };
        let written = match self.audit_record.take() {
            Some(record) => record.write(region, operation, outcome),
            None => Ok(()),
        };
        if let Some(mut record) = self.log_record.take() {
            record.lookup = self.is_lookup();
            record.set_explanation(&self.slot);
            record.end(region, operation, outcome, self.started);
            self.observer.log(*record);
        }
        if self.query.is_none() {
            let labels = (region, self.operation, self.outcome);
            self.observer.count(labels, self.is_lookup(), self.started);
        }
        written
    }
}

impl Drop for Observation<'_> {
    fn drop(&mut self) {
        // There is no response left to fail, and the auditor keeps the record to write it later.
        let _ = self.finish();
    }
}
