//! The steps that read the view: `holds`, `show`, `when`, and calls that name a key by its alias.

use super::causes::Failure;
use super::{Look, Performance};
use crate::action::Action;
use crate::call::Call;
use crate::condition::{CONTRADICTORY, Condition};
use crate::expectation::Expectation;
use crate::key_name::KeyName;
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::record::Ending;
use crate::span::Span;
use crate::step::Trigger;
use crate::view::View;

impl Performance {
    /// An error says why the view cannot tell.
    pub(super) fn evaluate(&self, condition: &Condition, view: &View) -> Result<bool, String> {
        if condition.is_contradictory() {
            return Err(CONTRADICTORY.into());
        }
        self.check_is_resolved(&condition.key, view)?;
        Ok(condition.holds(view))
    }

    /// "No key" is a result only if it is known which key is meant.
    fn check_is_resolved(&self, key: &str, view: &View) -> Result<(), String> {
        if view.unknown.contains(key) {
            return Err(format!("{key} has not named a key in any region"));
        }
        let is_missing = view.keys.get(key).is_none_or(|regions| regions.is_empty());
        match is_missing && self.unconfirmed_keys.contains(KeyName::of(key).name) {
            true => Err(format!(
                "the ID of {key} is unknown, because its CreateKey has no response"
            )),
            false => Ok(()),
        }
    }

    /// Ends a step that looks at a key, once it sees what is expected or time is up.
    pub(super) fn look(&mut self, mut look: Look, now_ms: i64, view: &View) {
        let result = match &self.scenario.timeline[look.step].action {
            Action::Show { key, text } => self.check_is_resolved(key, view).map(|()| {
                let shown = view.show(key, &self.scenario.topology.regions);
                (
                    text.as_ref().is_none_or(|text| *text == shown),
                    Ending::Shown(shown),
                )
            }),
            Action::Holds { condition, .. } => self
                .evaluate(condition, view)
                .map(|holds| (holds, Ending::Held(holds))),
            _ => return,
        };
        let (is_met, ending) = result.unwrap_or_else(|why| (false, Ending::Failed(why)));
        if let Action::Holds {
            lasting: Some(lasting),
            ..
        } = self.scenario.timeline[look.step].action
            && is_met
        {
            look.until_ms = *look.true_since_ms.get_or_insert(now_ms) + lasting.ms();
        }
        // It waits until the condition is true, and then for as long as that has to last.
        if is_met == look.true_since_ms.is_some() && now_ms < look.until_ms {
            return self.looks.push(look);
        }
        if ending == Ending::Held(false) {
            self.note_actual(&look, now_ms, view);
        }
        self.step_ended(look.step, look.record, now_ms, ending);
    }

    fn note_actual(&mut self, look: &Look, now_ms: i64, view: &View) {
        if let Action::Holds { condition, .. } = &self.scenario.timeline[look.step].action {
            let actual = condition.actual(view, &self.scenario.topology.regions);
            self.record_mut(look.record).actual = actual;
            match look.true_since_ms {
                Some(ms) => self.record_mut(look.record).cause.push(format!(
                    "It was true for only {}.",
                    Span::of_ms(now_ms - ms)
                )),
                None => self.unexplained.push(Failure {
                    step: look.step,
                    record: Some(look.record),
                    waited_ms: now_ms - look.began_ms,
                }),
            }
        }
    }

    /// At the time limit: keeps the actual values of the conditions that steps still wait for.
    pub(super) fn note_unmet_conditions(&mut self, now_ms: i64, view: &View) {
        for look in std::mem::take(&mut self.looks) {
            match look.true_since_ms {
                Some(_) => self
                    .record_mut(look.record)
                    .cause
                    .push("It was still true when `time_limit` ended the run.".into()),
                None => self.note_actual(&look, now_ms, view),
            }
        }
        let waited_ms = self.since_zero(now_ms);
        for (index, (step, progress)) in self
            .scenario
            .timeline
            .iter()
            .zip(&mut self.steps)
            .enumerate()
        {
            if let (Trigger::When(condition), None) = (&step.trigger, progress.held_ms) {
                self.unexplained.push(Failure {
                    step: index,
                    record: None,
                    waited_ms,
                });
                progress.actual = condition.actual(view, &self.scenario.topology.regions);
            }
        }
    }

    /// Replaces an alias by the ID of its key, if the operation accepts no alias.
    pub(super) fn resolve_alias(
        &self,
        call: &mut Call,
        region: &str,
        expect: &Expectation,
        view: &View,
    ) {
        // A file of an earlier version may expect KMS to reject the alias.
        let must_succeed = matches!(expect, Expectation::Ok | Expectation::Answer(_));
        if (must_succeed || self.scenario.version >= VERSION_WITH_SHARED_KEYS)
            && let Some(key) = call.key_without_alias()
            && KeyName::of(key).is_alias()
            && let Some(regions) = view.keys.get(key)
            && let Some(target) = regions.get(region).or(regions.values().next())
        {
            *key = match KeyName::of(key).region {
                Some(region) => format!("{}@{region}", target.key_id),
                None => target.key_id.clone(),
            };
        }
    }
}
