//! How many of the application's calls each fault affected.

use std::collections::BTreeMap;

use meridian_chaos::{At, Fault};
use serde::Serialize;

use crate::application::faults::LoggedFault;
use crate::application::other_requests::OtherRequests;
use crate::application::requests::{Outcome, Requests, Target};

/// One fault, and what it did to the application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct FaultImpact {
    /// Its ID among the active faults. A later fault can have the same one.
    pub id: String,
    /// Its kind, such as `link cut`.
    pub kind: String,
    /// When it began, in milliseconds since the run began.
    pub began_ms: i64,
    /// When it ended; nothing if the run ended first.
    pub ended_ms: Option<i64>,
    /// How often it had an effect on a message, a call or a node. Zero if it has not ended.
    pub effects: u64,
    /// For a fault on calls or reads, the application's calls that it struck. For any other fault
    /// that had an effect, the application's calls to the regions that it touches while it lasted.
    /// A retry is a call of its own.
    pub affected_calls: u64,
    /// The application's requests that it acted on, as their nodes recorded it.
    pub affected_requests: u64,
    /// The same, counting each retry.
    pub affected_attempts: u64,
    /// The application's streams and polls that it made wait longer.
    pub prolonged_waits: u64,
}

/// When calls began and when they ended, each in ascending order.
#[derive(Default)]
struct CallTimes {
    began_ms: Vec<i64>,
    ended_ms: Vec<i64>,
}

impl CallTimes {
    /// How many ran at some time in this span.
    fn during(&self, from_ms: i64, to_ms: i64) -> u64 {
        let begun = self.began_ms.partition_point(|it| *it <= to_ms);
        let over = self.ended_ms.partition_point(|it| *it < from_ms);
        begun.saturating_sub(over) as u64
    }
}

/// One for each fault, in the same order.
pub(super) fn impacts(
    faults: &[LoggedFault],
    requests: &Requests,
    others: &OtherRequests,
) -> Vec<FaultImpact> {
    if faults.is_empty() {
        return Vec::new();
    }
    let impact = |fault: &LoggedFault| FaultImpact {
        id: fault.id.clone(),
        kind: fault.kind.clone(),
        began_ms: fault.began_ms,
        ended_ms: fault.ended_ms,
        effects: fault.effects.unwrap_or_default(),
        prolonged_waits: fault.prolonged_waits,
        ..FaultImpact::default()
    };
    let mut impacts: Vec<FaultImpact> = faults.iter().map(impact).collect();
    let mut calls: BTreeMap<Target, CallTimes> = BTreeMap::new();
    for request in requests.iter() {
        count(
            &mut impacts,
            request.attempts().filter_map(|it| requests.outcome(it)),
        );
        let times = calls.entry(request.target).or_default();
        times
            .began_ms
            .extend(request.attempts().map(|it| it.began_ms));
        times
            .ended_ms
            .extend(request.attempts().map(|it| it.ended_ms));
    }
    for request in &others.all {
        count(&mut impacts, request.outcomes.iter());
    }
    for times in calls.values_mut() {
        times.began_ms.sort_unstable();
        times.ended_ms.sort_unstable();
    }
    for (impact, fault) in impacts.iter_mut().zip(faults) {
        impact.affected_calls = exposed_calls(fault, &calls).max(impact.affected_attempts);
    }
    impacts
}

/// Counts the attempts of one request.
fn count<'a>(impacts: &mut [FaultImpact], attempts: impl Iterator<Item = &'a Outcome>) {
    let mut faults: Vec<usize> = attempts.flat_map(|it| &it.faults).copied().collect();
    faults.sort_unstable();
    for same in faults.chunk_by(usize::eq) {
        impacts[same[0]].affected_requests += 1;
        impacts[same[0]].affected_attempts += same.len() as u64;
    }
}

/// The calls that `affected_calls` includes whether the fault changed their result or not.
fn exposed_calls(logged: &LoggedFault, calls: &BTreeMap<Target, CallTimes>) -> u64 {
    let fault = logged.fault.as_ref();
    if logged.effects == Some(0)
        || fault.is_some_and(|it| matches!(it.at, At::Calls(_)) || it.acts_once())
    {
        return 0;
    }
    let on_reads = fault.is_some_and(Fault::is_on_reads);
    let exposed = calls
        .iter()
        .filter(|(it, _)| logged.touches(it.region) && !(on_reads && it.operation.is_write()));
    let during: u64 = exposed
        .map(|(_, times)| times.during(logged.began_ms, logged.end_ms()))
        .sum();
    during.min(logged.effects.filter(|_| on_reads).unwrap_or(u64::MAX))
}
