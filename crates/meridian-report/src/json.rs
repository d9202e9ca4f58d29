//! A run as one JSON document, for programs and for the page.

use meridian_judge::History;
use meridian_judge::history::HistoryEvent;
use serde_json::{Value, json as document};

use crate::application::Clients;
use crate::key::{Annotated, Annotator};
use crate::run::{PromiseStatus, Run};
use crate::unknown::unknown;

/// A run as one JSON document.
pub fn json(run: &Run<'_>) -> Value {
    let promise = |(name, times, outcome): (&str, u64, PromiseStatus)| {
        let verdict = match outcome {
            PromiseStatus::Kept => "kept",
            PromiseStatus::Broken => "broken",
            PromiseStatus::NeverChecked => "never checked",
        };
        document!({"promise": name, "checked": times, "verdict": verdict})
    };
    let promises: Vec<Value> = run.promises().into_iter().map(promise).collect();
    document!({
        "name": run.name,
        "story": run.story,
        "replay": run.replay,
        "digest": run.digest,
        "good": run.is_good(),
        "cases": run.cases,
        "application": run.application,
        "clients": run.application.is_none().then(|| Clients::of(run.history)),
        "kept": run.verdict.violation.is_none(),
        "regions": run.history.regions,
        "length_ms": run.end_ms(),
        "seen": run.history.seen.len(),
        "promises": promises,
        "timings": run.verdict.timings,
        "violation": run.verdict.violation,
        "events": events(run.history),
        "unknown": unknown(run),
    })
}

/// The events that the page draws, with what they mean for keys.
fn events(history: &History) -> Vec<Annotated<&HistoryEvent>> {
    let shown = history.seen.iter().filter(|it| is_shown(it));
    let shown: Vec<_> = shown.map(|it| (it, false)).collect();
    let annotations = Annotator::new(history.regions.clone()).annotate(&shown);
    let pairs = shown.into_iter().zip(annotations);
    pairs
        .map(|((event, _), annotations)| Annotated { event, annotations })
        .collect()
}

/// What became of keys, and what was wrong. Calls are there in sums.
fn is_shown(event: &HistoryEvent) -> bool {
    matches!(
        event,
        HistoryEvent::Saw { .. }
            | HistoryEvent::Gone { .. }
            | HistoryEvent::PutBack { .. }
            | HistoryEvent::FaultBegan { .. }
            | HistoryEvent::FaultEnded { .. }
    )
}
