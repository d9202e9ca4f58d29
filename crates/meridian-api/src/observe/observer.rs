//! `Observer`: the metrics and the request log, which are told of every request once.

use std::time::{Duration, Instant};

use meridian_kms::Reason;

use crate::backend::outcome_slot::OutcomeSlot;
use crate::observe::request_record::RequestRecord;

/// Receives the requests of a port.
pub trait Observer: Send + Sync {
    /// A request has ended.
    ///
    /// * `region` is empty when the request did not get as far as naming one
    ///   that exists.
    /// * `operation` is AWS's name or `WatchKeySet`; `Unknown` if there is none.
    /// * `outcome` is `ok`, an AWS error code, or `Cancelled` when the client
    ///   went away before the answer.
    fn finished(
        &self,
        region: &str,
        operation: &'static str,
        outcome: &'static str,
        elapsed: Duration,
    );

    /// Called instead of [`Observer::finished`] for a [lookup](RequestRecord::lookup).
    fn lookup_finished(
        &self,
        region: &str,
        operation: &'static str,
        outcome: &'static str,
        elapsed: Duration,
    ) {
        self.finished(region, operation, outcome, elapsed);
    }

    /// A request that is no lookup has failed. Called before [`Observer::finished`].
    fn refused(&self, _call: &RefusedCall<'_>) {}

    /// A region does not know the access key of a request, which a fault may explain.
    fn unknown_access_key(
        &self,
        _region: &str,
        _operation: &str,
        _code: &str,
        _slot: &OutcomeSlot,
    ) {
    }

    /// A request for another AWS service has arrived. An unsigned one names no service.
    fn other_service(&self, _service: Option<&str>) {}

    /// Whether the request log wants a request that has just arrived.
    fn samples(&self, _started: Instant) -> bool {
        false
    }

    /// Whether it wants a failed request that it did not sample on arrival.
    fn samples_failure(&self) -> bool {
        false
    }

    /// A sampled request has ended.
    fn log(&self, _record: RequestRecord) {}
}

/// A failed request, with the error that its client gets.
pub struct RefusedCall<'a> {
    pub region: &'a str,
    pub operation: &'static str,
    /// How a write names its key. Other requests are too quick to pay for a copy of it.
    pub key_id: Option<&'a str>,
    pub code: &'static str,
    pub message: &'a str,
    pub reason: Option<&'a Reason>,
    pub slot: &'a OutcomeSlot,
}

impl dyn Observer + '_ {
    /// Counts a request that has ended, by its region, operation and outcome.
    pub(crate) fn count(
        &self,
        (region, operation, outcome): (&str, &'static str, &'static str),
        is_lookup: bool,
        started: Instant,
    ) {
        match is_lookup {
            true => self.lookup_finished(region, operation, outcome, started.elapsed()),
            false => self.finished(region, operation, outcome, started.elapsed()),
        }
    }
}
