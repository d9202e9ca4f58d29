//! What a run was like for the application that called: what was answered, what was refused and
//! why, how long nothing worked, which ciphertexts hang on one region, and what AWS advises against.
//!
//! A retry is part of the request that it repeats: the SDKs of AWS say so in two headers.

mod at_risk;
mod calls;
mod cause;
mod habits;
mod outages;
mod requests;

use std::collections::BTreeMap;

use meridian_judge::History;
use meridian_judge::call::BYSTANDER;
use meridian_kms::KeyRef;
use serde::Serialize;

pub use at_risk::AtRisk;
pub use calls::Calls;
pub use habits::Habit;

use crate::application::requests::{End, Request, requests};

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
    /// Requests that were not answered at once, in the order in which they began.
    pub refusals: Vec<Refusal>,
    /// What would be lost with a region, for each region with which something would.
    pub at_risk: Vec<AtRisk>,
    /// What it does that AWS advises against.
    pub habits: Vec<Habit>,
    /// Keys that are there at the end, and do not wait for their deletion.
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
    /// What the client got: `no answer, then AlreadyExistsException`.
    pub fn codes(&self) -> String {
        match &self.then {
            Some(then) => format!("{}, then {then}", self.code),
            None => self.code.clone(),
        }
    }
}

impl Application {
    /// Reads it out of a history.
    pub fn of(history: &History) -> Application {
        let mut requests = requests(history);
        requests.retain(|it| it.first.invocation.as_deref() != Some(BYSTANDER));
        let refusals = requests.iter().filter(|it| !it.answered_at_once());
        Application {
            requests: requests.len(),
            answered: requests
                .iter()
                .filter(|it| it.answered_ms().is_some())
                .count(),
            operations: summaries(history, &requests),
            calls: calls::calls(history, &requests),
            refusals: refusals.filter_map(|it| refusal(history, it)).collect(),
            at_risk: at_risk::at_risk(history),
            habits: habits::habits(history, &requests),
            keys_left: at_risk::keys_left(history),
        }
    }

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

impl Clients {
    /// Only the last refusals are explained: each one takes a search through the history.
    const REFUSALS_MAX: usize = 500;

    pub(crate) fn of(history: &History) -> Clients {
        let requests = requests(history);
        let newest = requests.iter().rev().filter_map(|it| refusal(history, it));
        let mut refusals: Vec<_> = newest.take(Self::REFUSALS_MAX).collect();
        refusals.reverse();
        Clients {
            calls: calls::calls(history, &requests),
            refusals,
        }
    }
}

fn summaries(history: &History, requests: &[Request<'_>]) -> Vec<OperationSummary> {
    let mut groups: BTreeMap<(usize, &'static str), Vec<&Request<'_>>> = BTreeMap::new();
    for request in requests {
        let group = (request.first.region, request.first.operation.name());
        groups.entry(group).or_default().push(request);
    }
    let summary = |((region, operation), requests): ((usize, _), Vec<&Request<'_>>)| {
        let answered = requests.iter().filter(|it| it.answered_ms().is_some());
        let outages = outages::outages(&requests);
        OperationSummary {
            region: history.regions[region].to_string(),
            operation,
            requests: requests.len(),
            answered: answered.count(),
            longest_outage_ms: outages
                .iter()
                .map(|it| it.end - it.start)
                .max()
                .unwrap_or(0),
            recovery_ms: outages::recovery_ms(history, region, &outages),
        }
    };
    groups.into_iter().map(summary).collect()
}

fn refusal(history: &History, request: &Request<'_>) -> Option<Refusal> {
    let failed = request.attempts.iter().find(|it| it.end != End::Answered)?;
    let began_ms = request.first.at_ms;
    let code = code(&failed.end);
    let last = request.attempts.iter().rfind(|it| it.end != End::Answered);
    let then = last.map(|it| self::code(&it.end));
    Some(Refusal {
        at_ms: began_ms,
        region: history.regions[request.first.region].to_string(),
        operation: request.first.operation.name(),
        key: request.first.key,
        then: then.filter(|then| *then != code),
        code,
        cause: cause::cause(history, request.first, failed),
        attempts: request.attempts.len(),
        answered_after_ms: request.answered_ms().map(|at_ms| at_ms - began_ms),
    })
}

/// As the client saw it. A history says more exactly why a region could not serve a call.
fn code(end: &End) -> String {
    match end {
        End::Refused { code, .. } if ["NoLeader", "Unreachable"].contains(&code.as_str()) => {
            "ServiceUnavailable".into()
        }
        End::Refused { code, .. } => code.clone(),
        End::Answered | End::Unknown => "no answer".into(),
    }
}
