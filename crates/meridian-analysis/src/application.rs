//! What a run was like for the application that called: what was answered, what was refused and
//! why, how long nothing worked, which ciphertexts hang on one region, and what AWS advises against.
//!
//! A retry is part of the request that it repeats: the SDKs of AWS say so in two headers.

mod at_risk;
mod builder;
mod calls;
mod cause;
mod faults;
mod habits;
mod impact;
mod interner;
mod key_timelines;
mod outages;
mod requests;

use meridian_kms::KeyRef;
use serde::Serialize;

pub use at_risk::AtRisk;
pub use builder::ApplicationBuilder;
pub use calls::Calls;
pub use habits::Habit;
pub use impact::FaultImpact;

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
    /// How often it was tried.
    pub attempts: usize,
    /// How long after its beginning it was answered; nothing if it never was.
    pub answered_after_ms: Option<i64>,
}

impl Refusal {
    /// What the client got: `no response, then AlreadyExistsException`.
    pub fn codes(&self) -> String {
        let codes = std::iter::once(&self.code).chain(&self.then);
        let shown = codes.map(|it| {
            if it == NO_RESPONSE {
                "no response"
            } else {
                it.as_str()
            }
        });
        shown.collect::<Vec<_>>().join(", then ")
    }
}

impl Application {
    /// Requests that were never answered.
    pub fn lost(&self) -> impl Iterator<Item = &Refusal> {
        self.refusals
            .iter()
            .filter(|it| it.answered_after_ms.is_none())
    }
}

/// The calls of a run without an application, such as the steps of a scenario.
#[derive(Serialize)]
pub(crate) struct Clients {
    calls: Calls,
    refusals: Vec<Refusal>,
}
