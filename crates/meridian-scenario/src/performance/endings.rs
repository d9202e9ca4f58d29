//! How what was begun ends, and the record of it.

use std::collections::BTreeMap;

use meridian_input::limits::STEPS;

use super::causes::Failure;
use super::{Performance, Running};
use crate::action::{Action, Heal};
use crate::answer::CallEnd;
use crate::record::{Ending, StepRecord};
use crate::step::Trigger;

impl Performance {
    /// What was due has come to its end.
    pub fn ended(&mut self, id: u64, now_ms: i64, ending: Ending) {
        match self.running.remove(&id) {
            Some(Running::Setup(_)) if matches!(ending, Ending::Call(CallEnd::Ok(_))) => {}
            Some(Running::Setup(words)) => {
                let what = match ending {
                    Ending::Call(CallEnd::Error { code, message }) => format!("{code}: {message}"),
                    other => other.words(),
                };
                self.trouble = Some(format!("cannot create the initial keys: {words}: {what}"));
            }
            Some(Running::Step(index, record)) => self.step_ended(index, record, now_ms, ending),
            Some(Running::Profile) => {
                if let Ending::Failed(what) = ending {
                    self.trouble = Some(format!("cannot set the profile: {what}"));
                }
            }
            Some(Running::Workload(record)) => self.note_end(record, now_ms, ending, None),
            Some(Running::Application(record)) => {
                self.application_ended = true;
                self.note_end(record, now_ms, ending, None);
            }
            None => {}
        }
    }

    pub(super) fn step_ended(&mut self, index: usize, record: usize, now_ms: i64, ending: Ending) {
        if self.steps[index].done_ms.is_none() {
            self.steps[index].done_ms = Some(now_ms);
            self.steps_done += 1;
            self.reschedule_successors(index);
        }
        if let Action::Call { call, .. } = &self.scenario.timeline[index].action
            && let Some(key) = call.creates()
            && ending != Ending::Call(CallEnd::Unknown)
        {
            self.unconfirmed_keys.remove(key);
            self.check_all_conditions |= !matches!(ending, Ending::Call(CallEnd::Ok(_)));
        }
        let met = match (&self.scenario.timeline[index].action, &ending) {
            (Action::Call { expect, .. }, Ending::Call(end)) => Some(expect.is_met_by(end)),
            (Action::Show { text, .. }, Ending::Shown(shown)) => {
                Some(text.as_ref().is_none_or(|text| text == shown))
            }
            _ => None,
        };
        if let (Some(false), Ending::Call(CallEnd::Error { message, .. })) = (met, &ending) {
            self.record_mut(record)
                .cause
                .extend(Some(message.clone()).filter(|it| !it.is_empty()));
            self.unexplained.push(Failure {
                step: index,
                record: Some(record),
                waited_ms: 0,
            });
        }
        self.note_end(record, now_ms, ending, met);
    }

    fn note_end(&mut self, number: usize, now_ms: i64, ending: Ending, met: Option<bool>) {
        let ended_ms = self.since_zero(now_ms);
        let record = self.record_mut(number);
        record.ended_ms = Some(ended_ms);
        record.met = met.or(match &ending {
            Ending::NotRun(_) => None,
            Ending::Done | Ending::Held(true) | Ending::Shown(_) | Ending::Probed(Ok(())) => {
                Some(true)
            }
            Ending::Call(CallEnd::Ok(_)) => Some(true),
            Ending::Call(_)
            | Ending::Held(false)
            | Ending::Probed(Err(_))
            | Ending::Failed(_)
            | Ending::Unfinished
            | Ending::NeverDue => Some(false),
        });
        record.ending = ending;
        if !self.merge_repeat(number) {
            self.news.push(number);
        }
    }

    /// Once there are as many records as a timeline can have steps, further runs of a step are only
    /// counted, by their result. Returns whether this record was replaced by a count.
    fn merge_repeat(&mut self, number: usize) -> bool {
        let record = &self.records[&number];
        if number < STEPS || record.time == 1 {
            return false;
        }
        let result = (record.step.clone(), record.met, record.ending.words());
        let summary = *self.summaries.entry(result).or_insert(number);
        if summary != number {
            self.records.remove(&number);
            *self.record_mut(summary).repeats.get_or_insert(0) += 1;
        }
        summary != number
    }

    pub(super) fn record_mut(&mut self, number: usize) -> &mut StepRecord {
        self.records
            .get_mut(&number)
            .expect("only a repeat that has ended is removed")
    }

    /// As the record counts.
    pub(super) fn since_zero(&self, ms: i64) -> i64 {
        ms - self.zero_ms.unwrap_or(ms)
    }

    /// Faults that have begun and not ended are over now.
    pub(super) fn faults_end(&mut self, heal: &Heal, now_ms: i64) {
        let told_ms = self.since_zero(now_ms);
        let healed = match heal {
            Heal::All => std::mem::take(&mut self.unhealed)
                .into_values()
                .flatten()
                .collect(),
            Heal::One(id) => self.unhealed.remove(id).unwrap_or_default(),
        };
        for (index, record) in healed {
            let end_ms = self.steps[index].ended_ms.get_or_insert(now_ms);
            *end_ms = now_ms.min(*end_ms);
            if let Some(record) = self.records.get_mut(&record) {
                let end_ms = record.fault_ended_ms.get_or_insert(told_ms);
                *end_ms = told_ms.min(*end_ms);
            }
            self.reschedule_successors(index);
        }
    }

    /// Notes that something has begun; gives the place of its record.
    pub(super) fn record(
        &mut self,
        step: &str,
        time: u32,
        action: Option<&Action>,
        now_ms: i64,
        expected: Option<String>,
    ) -> usize {
        let began_ms = self.since_zero(now_ms);
        let number = self.next_record;
        self.next_record += 1;
        self.records.insert(
            number,
            StepRecord {
                time,
                began_ms: Some(began_ms),
                ending: Ending::Unfinished,
                expected,
                ..untouched(step, action)
            },
        );
        number
    }

    /// The record, in the order in which things began, and why the timeline
    /// could not begin. What never was due is at the end.
    pub fn into_records(self) -> (Vec<StepRecord>, Option<String>) {
        let mut records: Vec<StepRecord> = self.records.into_values().collect();
        for (step, progress) in self.scenario.timeline.iter().zip(self.steps) {
            if progress.begun == 0 {
                let mut record = untouched(&step.name, Some(&step.action));
                if let Trigger::Before(call) = &step.trigger {
                    let why = format!("the application never called {call}");
                    (record.ending, record.met) = (Ending::NotRun(why), None);
                }
                (record.actual, record.cause) = (progress.actual, progress.cause);
                records.push(record);
            }
        }
        let unsettled = (self.zero_ms.is_none() && !self.awaits_service).then(|| {
            let limit = self.scenario.time_limit;
            format!("the initial keys were not ready after {limit}")
        });
        (records, self.trouble.or(unsettled))
    }
}

/// The record of something that has not begun.
fn untouched(step: &str, action: Option<&Action>) -> StepRecord {
    let work = || "running in the background".to_owned();
    StepRecord {
        step: step.to_owned(),
        time: 1,
        say: None,
        action: action.map_or_else(work, Action::words),
        regions: action.map(Action::regions).unwrap_or_default(),
        began_ms: None,
        ended_ms: None,
        fault_ended_ms: None,
        ending: Ending::NeverDue,
        expected: None,
        met: Some(false),
        actual: BTreeMap::new(),
        cause: Vec::new(),
        repeats: None,
    }
}
