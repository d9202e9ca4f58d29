//! Adds to events what they mean for keys. That needs the events of all processes, so it is done
//! for each reader, where they are merged.

use std::borrow::Cow;

use meridian_analysis::key::{Annotated, Annotations, Annotator};
use meridian_judge::history::HistoryEvent;
use serde::Deserialize as _;

use crate::events::event::{Event, LiveEvent};

/// Annotates the next events of a reader. Actions are only of use for the present, so those of a key
/// go with the last of its events.
pub fn annotate(annotator: &mut Annotator, events: Vec<Event>) -> Vec<Annotated<Event>> {
    for event in &events {
        if let Event::Live(event) = event {
            learn(annotator, event);
        }
    }
    let recorded: Vec<_> = events.iter().map(recorded).collect();
    let known = recorded.iter().flatten();
    let known: Vec<_> = known
        .map(|(event, is_earlier)| (&**event, *is_earlier))
        .collect();
    let mut found = annotator.annotate(&known);
    let mut actions = annotator.take_actions();
    for ((event, _), annotations) in known.iter().zip(&mut found).rev() {
        if let HistoryEvent::Saw { key, .. } = event {
            annotations.actions.extend(actions.remove_entry(&key.key));
        }
    }
    let mut found = found.into_iter();
    let all = recorded
        .iter()
        .map(|it| it.as_ref().and_then(|_| found.next()));
    let mut all: Vec<Annotations> = all.map(Option::unwrap_or_default).collect();
    if let Some(last) = all.last_mut() {
        last.statuses.extend(annotator.take_statuses());
        last.actions.extend(actions);
    }
    let pairs = events.into_iter().zip(all);
    pairs
        .map(|(event, annotations)| Annotated { event, annotations })
        .collect()
}

fn learn(annotator: &mut Annotator, event: &LiveEvent) {
    match event {
        LiveEvent::Begin { regions, .. } => *annotator = Annotator::new(regions.clone()),
        LiveEvent::RegionAdded { name, .. } => annotator.add_region(name.clone()),
        LiveEvent::Contact {
            region, answers, ..
        } => annotator.set_contact(*region, *answers),
        LiveEvent::HasOnly { region, keys, .. } => {
            let keys = keys.iter().filter_map(|it| it.parse().ok());
            annotator.keep_only(*region, &keys.collect());
        }
        LiveEvent::Now { .. } | LiveEvent::Calls { .. } | LiveEvent::Refused { .. } => {}
    }
}

/// The event as a history has it, and whether it only repeats an earlier state.
fn recorded(event: &Event) -> Option<(Cow<'_, HistoryEvent>, bool)> {
    match event {
        Event::Recorded(event) => Some((Cow::Borrowed(&**event), false)),
        Event::Earlier { event, .. } => Some((Cow::Borrowed(&**event), true)),
        Event::Elsewhere(json) => {
            let event = HistoryEvent::deserialize(json).ok()?;
            Some((Cow::Owned(event), json["earlier"] == true))
        }
        Event::Live(_) => None,
    }
}
