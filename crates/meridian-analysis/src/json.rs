//! A run as one JSON document, for programs and for the page.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use meridian_judge::History;
use meridian_judge::guarantees::{self, Kind};
use meridian_judge::history::HistoryEvent;
use serde::Serialize;
use serde_json::{Value, json as document};

use crate::application::{Application, Clients};
use crate::key::{Annotated, Annotator};
use crate::run::{PromiseStatus, Run};
use crate::unknown::unknown;

/// A run as one JSON document.
pub fn json(run: &Run<'_>) -> Value {
    let mut document = summary(run);
    document["events"] = events(run).map(|event| document!(event)).collect();
    document
}

/// The member `events`. It is nearly all of a long report, so files get it one event at a time.
pub fn events<'a>(run: &Run<'a>) -> impl Iterator<Item = impl Serialize + 'a> + 'a {
    let shown = shown_events(run.history);
    let changes: Vec<_> = shown.iter().map(|it| (it.as_ref(), false)).collect();
    let annotations = Annotator::new(run.history.regions.clone()).annotate(&changes);
    let pairs = shown.into_iter().zip(annotations);
    pairs.map(|(event, annotations)| Annotated { event, annotations })
}

/// All members but `events`.
pub fn summary(run: &Run<'_>) -> Value {
    let promise = |(name, times, outcome): (&str, u64, PromiseStatus)| {
        let verdict = match outcome {
            PromiseStatus::Kept => "kept",
            PromiseStatus::Broken => "broken",
            PromiseStatus::NeverChecked => "never checked",
        };
        let mut promise = document!({"promise": name, "checked": times, "verdict": verdict});
        if let Some(guarantee) = guarantees::find(name) {
            promise["title"] = guarantee.title.into();
            promise["description"] = guarantee.description.into();
            match guarantee.kind {
                Kind::Whole { impact } => promise["impact"] = impact.into(),
                Kind::Part { of } => promise["part_of"] = of.into(),
            }
        }
        promise
    };
    let promises: Vec<Value> = run.promises().into_iter().map(promise).collect();
    let key_names = run.key_names.iter().map(|(name, id)| (id, name));
    let timing_titles = guarantees::TIMINGS.iter().map(|it| (it.name, it.title));
    document!({
        "name": run.name,
        "story": run.story,
        "replay": run.replay,
        "digest": run.digest,
        "good": run.is_good(),
        "cases": run.cases,
        "gaps": run.gaps,
        "qualifier": run.gaps.headline(""),
        "warnings": run.gaps.warnings().chain(run.warnings.iter().copied()).collect::<Vec<_>>(),
        "application": run.application,
        "unresolved_waits": run.application.map(Application::unresolved_waits).unwrap_or_default(),
        "service": run.service,
        "output": run.failure_output(),
        "key_names": key_names.collect::<BTreeMap<_, _>>(),
        "clients": run.application.is_none().then(|| Clients::of(run.history)),
        "kept": run.verdict.violation.is_none(),
        "regions": run.history.regions,
        "length_ms": run.end_ms(),
        "seen": run.history.seen.len(),
        "promises": promises,
        "timings": run.verdict.timings,
        "timing_titles": timing_titles.collect::<BTreeMap<_, _>>(),
        "violation": run.verdict.violation,
        "unknown": unknown(run),
    })
}

/// What became of keys, and what was wrong. Calls are there in sums, and a reset is the removal of
/// each key.
fn shown_events(history: &History) -> Vec<Cow<'_, HistoryEvent>> {
    let mut shown = Vec::new();
    let mut existing = BTreeSet::new();
    for event in &history.seen {
        match event {
            HistoryEvent::Saw { region, key, .. } => {
                existing.insert((*region, key.key));
            }
            HistoryEvent::Gone { region, key, .. } => {
                existing.remove(&(*region, *key));
            }
            HistoryEvent::PutBack { .. }
            | HistoryEvent::FaultBegan { .. }
            | HistoryEvent::FaultEnded { .. } => {}
            &HistoryEvent::Reset { at_ms } => {
                let gone = |(region, key)| Cow::Owned(HistoryEvent::Gone { at_ms, region, key });
                shown.extend(std::mem::take(&mut existing).into_iter().map(gone));
                continue;
            }
            _ => continue,
        }
        shown.push(Cow::Borrowed(event));
    }
    shown
}
