//! Indexes of the steps that have not begun, so that an event costs the same however long the
//! timeline is.

use std::collections::{BTreeMap, BTreeSet};

use super::Performance;
use crate::progress::StepProgress;
use crate::step::{Step, Trigger};
use crate::view::View;

/// Steps are named by their index in the timeline.
pub(super) struct Schedule {
    /// For each step, the one that it waits for.
    predecessors: Vec<Option<usize>>,
    /// For each step, those that wait for it.
    successors: Vec<Vec<usize>>,
    /// The steps whose next time is known, by that time.
    queue: BTreeSet<(i64, usize)>,
    /// For each step, its time in the queue.
    queued_ms: Vec<Option<i64>>,
    /// The steps whose condition has not held yet, by the key that it is about.
    watchers: BTreeMap<String, Vec<usize>>,
    /// How many steps can still begin.
    unspent: usize,
    /// How many of these wait for a call of the application.
    awaiting_calls: usize,
}

impl Schedule {
    pub(super) fn new(timeline: &[Step]) -> Schedule {
        let mut by_name = BTreeMap::new();
        for (index, step) in timeline.iter().enumerate() {
            by_name.entry(&step.name).or_insert(index);
        }
        let mut schedule = Schedule {
            predecessors: vec![None; timeline.len()],
            successors: vec![Vec::new(); timeline.len()],
            queue: BTreeSet::new(),
            queued_ms: vec![None; timeline.len()],
            watchers: BTreeMap::new(),
            unspent: 0,
            awaiting_calls: 0,
        };
        for (index, step) in timeline.iter().enumerate() {
            match &step.trigger {
                Trigger::Next => schedule.predecessors[index] = index.checked_sub(1),
                Trigger::After(other) | Trigger::AfterEndOf(other) => {
                    schedule.predecessors[index] = by_name.get(other).copied();
                }
                Trigger::When(condition) => {
                    let watchers = schedule.watchers.entry(condition.key.clone());
                    watchers.or_default().push(index);
                }
                Trigger::Before(_) => schedule.awaiting_calls += 1,
                Trigger::At(_) | Trigger::Every { .. } => {}
            }
            if let Some(predecessor) = schedule.predecessors[index] {
                schedule.successors[predecessor].push(index);
            }
            schedule.unspent += usize::from(!StepProgress::default().is_spent(step));
        }
        schedule
    }

    pub(super) fn next_ms(&self) -> Option<i64> {
        self.next().map(|(at_ms, _)| at_ms)
    }

    /// The next step whose time is known, with that time.
    pub(super) fn next(&self) -> Option<(i64, usize)> {
        self.queue.first().copied()
    }

    /// The first step that waits for a condition.
    pub(super) fn first_watcher(&self) -> Option<usize> {
        let firsts = self.watchers.values().filter_map(|steps| steps.first());
        firsts.min().copied()
    }

    /// Takes a step out of the queue whose time has come.
    pub(super) fn pop_due(&mut self, now_ms: i64) -> Option<usize> {
        let (_, index) = *self.queue.first().filter(|(at_ms, _)| *at_ms <= now_ms)?;
        self.set(index, None);
        Some(index)
    }

    pub(super) fn has_watchers(&self) -> bool {
        !self.watchers.is_empty()
    }

    /// This step will not begin again.
    pub(super) fn spend(&mut self, step: &Step) {
        self.unspent -= 1;
        self.awaiting_calls -= usize::from(matches!(step.trigger, Trigger::Before(_)));
    }

    /// Will no step begin any more?
    pub(super) fn is_spent(&self, application_ended: bool) -> bool {
        self.unspent == 0 || (application_ended && self.unspent == self.awaiting_calls)
    }

    fn set(&mut self, index: usize, due_ms: Option<i64>) {
        if let Some(old_ms) = std::mem::replace(&mut self.queued_ms[index], due_ms) {
            self.queue.remove(&(old_ms, index));
        }
        self.queue.extend(due_ms.map(|at_ms| (at_ms, index)));
    }
}

impl Performance {
    /// When a step begins next, if that is known.
    pub(super) fn due_ms(&self, index: usize) -> Option<i64> {
        let other = self.schedule.predecessors[index].map(|it| &self.steps[it]);
        self.steps[index].due_ms(&self.scenario.timeline[index], self.zero_ms?, other)
    }

    /// Puts a step into the queue at its next time.
    pub(super) fn reschedule(&mut self, index: usize) {
        let due_ms = self.due_ms(index);
        self.schedule.set(index, due_ms);
    }

    /// Has to follow every change of when a step was done, or when its fault ends.
    pub(super) fn reschedule_successors(&mut self, index: usize) {
        for nth in 0..self.schedule.successors[index].len() {
            self.reschedule(self.schedule.successors[index][nth]);
        }
    }

    /// Schedules the steps whose condition holds now: those about these keys, or all.
    pub(super) fn check_conditions(&mut self, now_ms: i64, view: &View, keys: Option<&[String]>) {
        let all = || self.schedule.watchers.keys().cloned().collect();
        for key in keys.map_or_else(all, <[String]>::to_vec) {
            let watchers = self.schedule.watchers.remove(&key).unwrap_or_default();
            let holds = |index: &usize| {
                let trigger = &self.scenario.timeline[*index].trigger;
                matches!(trigger, Trigger::When(condition) if self.evaluate(condition, view) == Ok(true))
            };
            let (held, waiting): (Vec<_>, Vec<_>) = watchers.into_iter().partition(holds);
            if !waiting.is_empty() {
                self.schedule.watchers.insert(key, waiting);
            }
            for index in held {
                self.steps[index].held_ms.get_or_insert(now_ms);
                self.reschedule(index);
            }
        }
    }
}
