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
    /// The requests that failed or returned old data, grouped by cause. The worst come first.
    pub causes: Vec<CauseSummary>,
    /// What would be lost with a region, for each region with which something would.
    pub at_risk: Vec<AtRisk>,
    /// What it does that AWS advises against.
    pub habits: Vec<Habit>,
    /// Keys that are there at the end or at a reset, and do not wait for their deletion.
    pub keys_left: usize,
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
    /// Records that the command succeeded: no failed request is its failure, and it needs no advice.
    pub fn mark_errors_handled(&mut self) {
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
