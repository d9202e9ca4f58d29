//! How many of the application's calls each fault affected.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::application::faults::LoggedFault;
use crate::application::requests::{End, Requests, Target};

/// A node records the beginning of a fault from a task of its own, so the call that triggered the
/// fault can have ended this much earlier in the history.
pub(super) const RECORDING_LAG_MS: i64 = 250;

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
pub(super) fn impacts(faults: &[LoggedFault], requests: &Requests) -> Vec<FaultImpact> {
    if faults.is_empty() {
        return Vec::new();
    }
    let mut calls: BTreeMap<(Target, bool), CallTimes> = BTreeMap::new();
    for request in requests.iter() {
        for attempt in request.attempts() {
            let is_answered = attempt.end == End::Answered;
            let times = calls.entry((request.target, is_answered)).or_default();
            times.began_ms.push(attempt.began_ms);
            times.ended_ms.push(attempt.ended_ms);
        }
    }
    for times in calls.values_mut() {
        times.began_ms.sort_unstable();
        times.ended_ms.sort_unstable();
    }
    let impact = |fault: &LoggedFault| FaultImpact {
        id: fault.id.clone(),
        kind: fault.kind.clone(),
        began_ms: fault.began_ms,
        ended_ms: fault.ended_ms,
        effects: fault.effects.unwrap_or_default(),
        affected_calls: affected_calls(fault, &calls),
    };
    faults.iter().map(impact).collect()
}

fn affected_calls(fault: &LoggedFault, calls: &BTreeMap<(Target, bool), CallTimes>) -> u64 {
    let candidates_since = |from_ms: i64| -> u64 {
        let from_ms = from_ms.max(
            fault
                .last_reset_ms
                .map_or(i64::MIN, |it| it.saturating_add(1)),
        );
        let classes = calls.iter();
        classes
            .filter(|((target, is_answered), _)| can_affect(fault, *target, *is_answered))
            .map(|(_, times)| times.during(from_ms, fault.end_ms()))
            .sum()
    };
    let with_lag = || candidates_since(fault.began_ms.saturating_sub(RECORDING_LAG_MS));
    match fault.effects {
        Some(0) => 0,
        // Its effects are calls, but those of other callers are among them.
        Some(effects) if is_on_calls(fault) || is_on_reads(fault) => with_lag().min(effects),
        _ => candidates_since(fault.began_ms).max(with_lag().min(1)),
    }
}

fn can_affect(fault: &LoggedFault, target: Target, is_answered: bool) -> bool {
    let fails_calls = is_on_calls(fault) && fault.kind != "calls delay";
    let is_spared =
        (fails_calls && is_answered) || (is_on_reads(fault) && target.operation.is_write());
    let operation = fault.operation.as_deref();
    fault.touches(target.region)
        && operation.is_none_or(|it| it == target.operation.name())
        && !is_spared
}

fn is_on_calls(fault: &LoggedFault) -> bool {
    fault.kind.starts_with("calls ")
}

fn is_on_reads(fault: &LoggedFault) -> bool {
    fault.kind.ends_with(" stale")
}
