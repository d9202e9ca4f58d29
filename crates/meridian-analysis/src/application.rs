//! What a run was like for the application that called: what was answered, what was refused and
//! why, how long nothing worked, which ciphertexts hang on one region, and what AWS advises against.
//!
//! A retry is part of the request that it repeats: the SDKs of AWS say so in two headers.

mod at_risk;
mod builder;
mod calls;
mod cause;
mod failover;
mod faults;
mod habits;
mod impact;
mod interner;
mod other_requests;
mod outages;
mod requests;
mod summary;
mod waits;

use std::cmp::Reverse;
use std::sync::Arc;

use meridian_chaos::explain::Explanation;
use meridian_kms::KeyRef;
use serde::Serialize;

pub use at_risk::AtRisk;
pub use builder::ApplicationBuilder;
pub use calls::Calls;
pub use habits::Habit;
pub use impact::FaultImpact;
pub use summary::{CauseSummary, RequestResult};
pub use waits::{WaitSummary, total_wait_ms};

/// The code in JSON of a request that got no response. Programs match on it.
const NO_RESPONSE: &str = "no answer";

/// Everything that is said about the application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Application {
    /// Requests, each with its retries.
    pub requests: usize,
    /// Those that were answered in the end.
    pub answered: usize,
    /// What became of them, by region and operation.
    pub operations: Vec<OperationSummary>,
    /// Its calls over time.
    pub calls: Calls,
    /// The faults, in the order in which they began.
    pub faults: Vec<FaultImpact>,
    /// Requests that were not answered at once, in the order in which they began.
    pub refusals: Vec<Refusal>,
    /// When the last request began, if it failed for good.
    #[serde(skip)]
    pub last_failure_ms: Option<i64>,
    /// The requests that failed or returned old data, grouped by cause. The worst come first.
    pub causes: Vec<CauseSummary>,
    /// What would be lost with a region, for each region with which something would.
    pub at_risk: Vec<AtRisk>,
    /// What it does that AWS advises against.
    pub habits: Vec<Habit>,
    /// Keys that are there at the end or at a reset, and do not wait for their deletion.
    pub keys_left: usize,
    /// Its streams and polls, in the order in which they began.
    pub waits: Vec<WaitSummary>,
    /// When the run ended, if the history says so.
    pub ended_ms: Option<i64>,
}

/// The requests for one operation in one region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct OperationSummary {
    /// The region that was called.
    pub region: String,
    /// AWS's name of the operation.
    pub operation: &'static str,
    /// How many requests there were.
    pub requests: usize,
    /// How many were answered in the end.
    pub answered: usize,
    /// How many of the others were sent again to another region.
    pub failed_over: usize,
    /// The longest time in which requests came and none was answered.
    pub longest_outage_ms: i64,
    /// The longest time from the end of a fault, or from the first failure without one, to the next
    /// answer.
    pub recovery_ms: i64,
}

/// A request that was not answered at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Refusal {
    /// When it began, in milliseconds since the run began.
    pub at_ms: i64,
    /// The region that was called.
    pub region: String,
    /// AWS's name of the operation.
    pub operation: &'static str,
    /// The key that it was about.
    pub key: Option<KeyRef>,
    /// The error code that the client got first.
    pub code: String,
    /// The code that it got last, if that is another one.
    pub then: Option<String>,
    /// Why, in words.
    pub cause: String,
    /// The same with its type, certainty and faults.
    pub explanation: Arc<Explanation>,
    /// How often it was tried.
    pub attempts: usize,
    /// How long after its beginning it was answered; nothing if it never was.
    pub answered_after_ms: Option<i64>,
}

impl Application {
    /// The last request, if a fault has made it fail.
    pub fn last_injected_failure(&self) -> Option<&Refusal> {
        self.refusals.last().filter(|it| {
            Some(it.at_ms) == self.last_failure_ms && !it.explanation.faults.is_empty()
        })
    }

    /// The waits that a failed run starts with: the last few, and those for a pending change first.
    pub fn unresolved_waits(&self) -> Vec<&WaitSummary> {
        const SHOWN_MAX: usize = 3;
        let mut waits: Vec<_> = self.waits.iter().filter(|it| it.unresolved).collect();
        waits.sort_by_key(|it| {
            Reverse((
                it.wait.cause.as_ref().map(|it| it.is_pending),
                it.wait.ended_ms,
            ))
        });
        waits.truncate(SHOWN_MAX);
        waits
    }

    /// The same as indented text.
    pub fn unresolved_wait_lines(&self) -> Vec<String> {
        let lines = self
            .unresolved_waits()
            .into_iter()
            .flat_map(|it| it.lines.iter().enumerate());
        lines
            .map(|(index, line)| format!("{}{line}", if index == 0 { "" } else { "  " }))
            .collect()
    }

    /// How many WatchKeySet streams it has opened.
    pub fn streams(&self) -> usize {
        let streams = self.waits.iter().filter(|it| it.wait.is_stream());
        streams.map(|it| it.wait.requests as usize).sum()
    }

    /// A client that has polled in vain must not be told to retry that request.
    fn remove_advice_for_polls(&mut self) {
        for WaitSummary { wait, .. } in self.waits.iter().filter(|it| it.unresolved) {
            let polls = self
                .causes
                .iter_mut()
                .filter(|it| it.region == wait.region && it.operation == wait.operation);
            for explanation in polls.flat_map(|it| &mut it.explanations) {
                Arc::make_mut(explanation).advice = None;
            }
        }
    }

    /// Records that the command succeeded: no failed request is its failure, and it needs no advice.
    pub fn mark_errors_handled(&mut self) {
        self.waits.iter_mut().for_each(|it| it.unresolved = false);
        let mut summaries = summary::Summaries::default();
        for mut cause in self.causes.drain(..) {
            if matches!(
                cause.result,
                RequestResult::Failed | RequestResult::Resolved
            ) {
                cause.result = RequestResult::Handled;
            }
            for explanation in &mut cause.explanations {
                Arc::make_mut(explanation).advice = None;
            }
            summaries.add(cause);
        }
        self.causes = summaries.finish();
    }
}

/// The calls of a run without an application, such as the steps of a scenario.
#[derive(Serialize)]
pub(crate) struct Clients {
    calls: Calls,
    refusals: Vec<Refusal>,
}
