//! Adds to a failed step what its key was waiting for.

use std::time::Duration;

use meridian_input::duration::show_rounded;
use meridian_judge::wait::WaitCause;

use super::Performance;
use crate::action::Action;
use crate::call::Call;
use crate::condition::Condition;
use crate::step::Trigger;
use crate::view::View;

/// Takes a key as the scenario writes it, and a region.
type FindCause<'a> = &'a dyn Fn(&str, &str) -> Option<WaitCause>;

pub(super) struct Failure {
    pub step: usize,
    /// Nothing if the step's `when` never held.
    pub record: Option<usize>,
    pub waited_ms: i64,
}

impl Performance {
    /// A driver that has the states of all regions calls this after each [`Performance::due`].
    pub fn explain_failures(&mut self, view: &View, find: FindCause<'_>) {
        for failure in std::mem::take(&mut self.unexplained) {
            let step = &self.scenario.timeline[failure.step];
            let lines = match (failure.record, &step.trigger, &step.action) {
                (None, Trigger::When(condition), _) | (_, _, Action::Holds { condition, .. }) => {
                    of_condition(condition, failure.waited_ms, view, find)
                }
                (_, _, Action::Call { region, call, .. }) => {
                    let cause = call.key().and_then(|key| find(key, region));
                    cause
                        .filter(|it| it.is_pending || matches!(call, Call::Rotate { .. }))
                        .map(|it| it.reasons)
                }
                _ => None,
            };
            let cause = match failure.record {
                None => Some(&mut self.steps[failure.step].cause),
                Some(record) => self.records.get_mut(&record).map(|it| &mut it.cause),
            };
            if let Some((cause, lines)) = cause.zip(lines) {
                cause.extend(lines);
            }
        }
    }
}

fn of_condition(
    condition: &Condition,
    waited_ms: i64,
    view: &View,
    find: FindCause<'_>,
) -> Option<Vec<String>> {
    let key = &condition.key;
    let everywhere = view.keys.get(key)?;
    let primary = &everywhere.values().next()?.primary;
    let regions: Vec<&String> = match condition.regions.is_empty() {
        true => std::iter::once(primary).chain(everywhere.keys()).collect(),
        false => condition.regions.iter().collect(),
    };
    let is_unmet_in = |region: &&String| {
        !Condition {
            regions: vec![(*region).clone()],
            ..condition.clone()
        }
        .holds(view)
    };
    let region = regions.into_iter().find(is_unmet_in).unwrap_or(primary);
    let cause = find(key, region)?;
    let waited = show_rounded(Duration::from_millis(waited_ms.unsigned_abs()));
    let wait = (waited_ms > 0)
        .then(|| format!("It waited {waited} for {key} in {region}: {}.", cause.state));
    let is_about_rotation = condition.material.or(condition.current_material).is_some();
    let reasons = cause
        .reasons
        .into_iter()
        .filter(|_| cause.is_pending || is_about_rotation);
    Some(wait.into_iter().chain(reasons).collect())
}
