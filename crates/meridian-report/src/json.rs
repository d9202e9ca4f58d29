//! A run as one JSON document, for programs and for the page.

use meridian_judge::history::HistoryEvent;
use serde::Serialize;
use serde_json::{Value, json as document};

use crate::application::Clients;
use crate::run::{PromiseStatus, Run};
use crate::unknown::unknown;

/// A run as one JSON document.
pub fn json(run: &Run<'_>) -> Value {
    let mut document = summary(run);
    document["events"] = events(run).map(|event| document!(event)).collect();
    document
}

/// The member `events`. It is nearly all of a long report, so files get it one event at a time.
pub(crate) fn events<'a>(run: &Run<'a>) -> impl Iterator<Item = impl Serialize + 'a> + 'a {
    run.history.seen.iter().filter(|it| is_shown(it))
}

/// All members but `events`.
pub(crate) fn summary(run: &Run<'_>) -> Value {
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
        "unknown": unknown(run),
    })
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
