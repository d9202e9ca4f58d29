//! A performance: a scenario while it happens. It says what is due and
//! remembers what came of it; a driver does it. Times are the driver's, in
//! milliseconds from wherever it counts.

use std::collections::{BTreeMap, BTreeSet};

use crate::action::Action;
use crate::call::Call;
use crate::condition::Condition;
use crate::nth_call::NthCall;
use crate::progress::StepProgress;
use crate::prologue::{self, Setup};
use crate::record::{Ending, StepRecord};
use crate::scenario::Scenario;
use crate::step::Trigger;
use crate::task::{Due, Task};
use crate::view::View;

mod causes;
mod checks;
mod endings;
mod schedule;
mod status;

use schedule::Schedule;
pub use status::Progress;

/// A scenario while it happens.
pub struct Performance {
    scenario: Scenario,
    /// When the driver began.
    start_ms: Option<i64>,
    /// When the timeline began.
    zero_ms: Option<i64>,
    setups: std::collections::VecDeque<Setup>,
    settled: Vec<Condition>,
    steps: Vec<StepProgress>,
    schedule: Schedule,
    /// The step and the record of each fault that has begun and not been healed, by its ID.
    unhealed: BTreeMap<String, Vec<(usize, usize)>>,
    running: BTreeMap<u64, Running>,
    /// Steps whose regions do not show yet what they should.
    looks: Vec<Look>,
    /// By the order in which they began.
    records: BTreeMap<usize, StepRecord>,
    next_record: usize,
    /// The record that counts the later runs of a step with one result.
    summaries: BTreeMap<(String, Option<bool>, String), usize>,
    /// The names of the keys whose CreateKey may have taken effect, but has no response.
    unconfirmed_keys: BTreeSet<String>,
    /// A CreateKey has failed, which can make a condition true without a change of the view.
    check_all_conditions: bool,
    /// Records of what has ended, by their places, that nobody was told.
    news: Vec<usize>,
    unexplained: Vec<causes::Failure>,
    /// Why the timeline could not begin.
    trouble: Option<String>,
    time_is_over: bool,
    /// Does not count toward the time limit.
    skipped_ms: i64,
    /// The application has ended, and makes no more calls.
    application_ended: bool,
    /// The initial keys exist, and the driver has to start the service.
    awaits_service: bool,
    is_service_ready: bool,
    next_id: u64,
    /// How many steps have finished at least once.
    steps_done: usize,
}

/// How long regions may take to show what is expected, in milliseconds.
const SHOWN_WITHIN_MS: i64 = 30_000;

/// A step that looks at a key.
struct Look {
    /// Its place.
    step: usize,
    /// The place of its record.
    record: usize,
    /// When it is over, whatever the regions show.
    until_ms: i64,
    began_ms: i64,
    /// Set once a condition is true that has to stay so.
    true_since_ms: Option<i64>,
}

/// Whose end is awaited.
enum Running {
    /// A call of the prologue.
    Setup(String),
    /// A step; by its place, and the place of its record.
    Step(usize, usize),
    /// The profile, which is no step.
    Profile,
    /// The workload, by the place of its record.
    Workload(usize),
    /// The application, likewise.
    Application(usize),
}

impl Performance {
    /// Before anything has happened.
    pub fn new(scenario: Scenario) -> Performance {
        let (setups, settled) = prologue::of(&scenario);
        Performance {
            steps: vec![StepProgress::default(); scenario.timeline.len()],
            schedule: Schedule::new(&scenario.timeline),
            unhealed: BTreeMap::new(),
            setups: setups.into(),
            settled,
            scenario,
            start_ms: None,
            zero_ms: None,
            running: BTreeMap::new(),
            looks: Vec::new(),
            records: BTreeMap::new(),
            next_record: 0,
            summaries: BTreeMap::new(),
            unconfirmed_keys: BTreeSet::new(),
            check_all_conditions: false,
            news: Vec::new(),
            unexplained: Vec::new(),
            trouble: None,
            time_is_over: false,
            skipped_ms: 0,
            application_ended: false,
            awaits_service: false,
            is_service_ready: false,
            next_id: 0,
            steps_done: 0,
        }
    }

    /// What is due now. A driver asks again when something has ended, when the
    /// view has changed, and at [`Performance::next_time`].
    pub fn due(&mut self, now_ms: i64, view: &View) -> Vec<Due> {
        self.advance(now_ms, view, None)
    }

    /// The same for a driver that knows which keys of the view have changed since it last asked.
    /// Conditions about other keys are not checked again.
    pub fn due_after_changes(&mut self, now_ms: i64, view: &View, keys: &[String]) -> Vec<Due> {
        self.advance(now_ms, view, Some(keys))
    }

    fn advance(&mut self, now_ms: i64, view: &View, changed: Option<&[String]>) -> Vec<Due> {
        let start_ms = *self.start_ms.get_or_insert(now_ms);
        let limit_ms = self.zero_ms.unwrap_or(start_ms) + self.scenario.time_limit.ms();
        if now_ms - self.skipped_ms >= limit_ms && !self.time_is_over {
            self.time_is_over = true;
            self.note_unmet_conditions(now_ms, view);
        }
        if self.is_over() {
            return Vec::new();
        }
        match self.zero_ms {
            Some(_) => self.of_timeline(now_ms, view, changed),
            None => self.of_prologue(now_ms, view),
        }
    }

    fn of_prologue(&mut self, now_ms: i64, view: &View) -> Vec<Due> {
        if !self.running.is_empty() {
            return Vec::new();
        }
        let Some(setup) = self.setups.front() else {
            let settled = self.is_service_ready || self.settled.iter().all(|it| it.holds(view));
            self.awaits_service =
                settled && self.scenario.service.is_some() && !self.is_service_ready;
            return match settled && !self.awaits_service {
                true => self.timeline_begins(now_ms, view),
                false => Vec::new(),
            };
        };
        if setup.needs.as_ref().is_some_and(|it| !it.holds(view)) {
            return Vec::new();
        }
        let Some(Setup { region, call, .. }) = self.setups.pop_front() else {
            return Vec::new();
        };
        let words = setup_words(&region, &call);
        let task = Task::Call {
            region,
            node: None,
            call,
        };
        vec![self.begin("initial keys".into(), Running::Setup(words), task)]
    }

    fn timeline_begins(&mut self, now_ms: i64, view: &View) -> Vec<Due> {
        self.zero_ms = Some(now_ms);
        let profile = Task::Profile(self.scenario.profile.into());
        let mut due = vec![self.begin("profile".into(), Running::Profile, profile)];
        if let Some(workload) = self.scenario.workload.clone() {
            let record = self.record("workload", 1, None, now_ms, None);
            let running = Running::Workload(record);
            due.push(self.begin("workload".into(), running, Task::Workload(workload)));
        }
        if !self.scenario.run.is_empty() {
            let record = self.record("run", 1, None, now_ms, None);
            let task = Task::Run(self.scenario.run.clone());
            due.push(self.begin("run".into(), Running::Application(record), task));
        }
        (0..self.steps.len()).for_each(|index| self.reschedule(index));
        due.extend(self.of_timeline(now_ms, view, None));
        due
    }

    /// Begins the steps that are due, in one pass in the order of the timeline. A step that a later
    /// one makes due waits for the next pass.
    fn of_timeline(&mut self, now_ms: i64, view: &View, changed: Option<&[String]>) -> Vec<Due> {
        for look in std::mem::take(&mut self.looks) {
            self.look(look, now_ms, view);
        }
        let check_all = std::mem::take(&mut self.check_all_conditions);
        self.check_conditions(now_ms, view, changed.filter(|_| !check_all));
        let (mut due, mut ready, mut position) = (Vec::new(), BTreeSet::new(), 0);
        loop {
            ready.extend(std::iter::from_fn(|| self.schedule.pop_due(now_ms)));
            let Some(&index) = ready.range(position..).next() else {
                break;
            };
            while self.due_ms(index).is_some_and(|at| at <= now_ms) {
                due.extend(self.step_begins(index, now_ms, view));
            }
            position = index + 1;
        }
        ready.into_iter().for_each(|index| self.reschedule(index));
        due
    }

    fn step_begins(&mut self, index: usize, now_ms: i64, view: &View) -> Option<Due> {
        self.steps[index].begun += 1;
        let (time, step) = (self.steps[index].begun, &self.scenario.timeline[index]);
        if self.steps[index].is_spent(step) {
            self.schedule.spend(step);
        }
        let (name, action) = (step.name.clone(), step.action.clone());
        let expected = match &action {
            Action::Call { expect, .. } => Some(expect.words()),
            _ => None,
        };
        let record = self.record(&name, time, Some(&action), now_ms, expected);
        self.record_mut(record).say = self.scenario.timeline[index].say.clone();
        let look = |within_ms: i64| Look {
            step: index,
            record,
            until_ms: now_ms + within_ms,
            began_ms: now_ms,
            true_since_ms: None,
        };
        let task = match action {
            Action::Call {
                region,
                node,
                mut call,
                expect,
            } => {
                self.resolve_alias(&mut call, &region, &expect, view);
                self.unconfirmed_keys
                    .extend(call.creates().map(str::to_owned));
                Task::Call { region, node, call }
            }
            Action::Fault { mut fault, lasting } => {
                let ends_ms = lasting.map(|it| now_ms + it.ms());
                self.steps[index].ended_ms = ends_ms;
                self.reschedule_successors(index);
                let unhealed = self.unhealed.entry(fault.id.clone()).or_default();
                unhealed.push((index, record));
                self.record_mut(record).fault_ended_ms = ends_ms.map(|ms| self.since_zero(ms));
                fault.duration_ms = lasting.map(|it| it.ms().unsigned_abs());
                Task::Fault(fault)
            }
            Action::Heal(heal) => {
                self.faults_end(&heal, now_ms);
                Task::Heal(heal)
            }
            Action::Profile(profile) => Task::Profile(profile),
            Action::Advance(by) => Task::Advance {
                by,
                keep_sessions: false,
            },
            Action::AdvanceKeepingSessions(by) => Task::Advance {
                by,
                keep_sessions: true,
            },
            Action::Skip(by) => Task::Skip(by),
            Action::Probe(probe) => Task::Probe(probe),
            Action::Service(action) => Task::Service(action),
            Action::AllowRotation(key) => Task::AllowRotation(key),
            Action::Show { text, .. } => {
                self.look(look(text.map_or(0, |_| SHOWN_WITHIN_MS)), now_ms, view);
                return None;
            }
            Action::Say => {
                self.step_ended(index, record, now_ms, Ending::Done);
                return None;
            }
            Action::Holds { within, .. } => {
                self.look(look(within.ms()), now_ms, view);
                return None;
            }
        };
        Some(self.begin(name, Running::Step(index, record), task))
    }

    fn begin(&mut self, step: String, running: Running, task: Task) -> Due {
        let id = self.next_id;
        self.next_id += 1;
        self.running.insert(id, running);
        Due { id, step, task }
    }

    /// Whether the timeline waits for [`Performance::set_service_ready`].
    pub fn awaits_service(&self) -> bool {
        self.awaits_service
    }

    /// The start of the service does not count toward the time limit.
    pub fn set_service_ready(&mut self, now_ms: i64) {
        (self.is_service_ready, self.start_ms) = (true, Some(now_ms));
    }

    /// When the last fault so far has ended, or will.
    pub fn faults_end_ms(&self) -> Option<i64> {
        self.steps.iter().filter_map(|it| it.ended_ms).max()
    }

    /// When something is due by time alone.
    pub fn next_time(&self) -> Option<i64> {
        if self.is_over() {
            return None;
        }
        let start_ms = self.zero_ms.or(self.start_ms)?;
        let limit_ms = start_ms + self.scenario.time_limit.ms() + self.skipped_ms;
        self.next_step_time().into_iter().chain([limit_ms]).min()
    }

    /// The same without the time limit.
    pub fn next_step_time(&self) -> Option<i64> {
        let checks = self.looks.iter().map(|it| it.until_ms);
        checks
            .chain(self.schedule.next_ms())
            .min()
            .filter(|_| !self.is_over())
    }

    /// Extends the time limit by all time that the driver has skipped.
    pub fn set_skipped_ms(&mut self, ms: i64) {
        self.skipped_ms = ms;
    }

    /// Does the view decide about something that has not happened?
    pub fn is_watching(&self) -> bool {
        let looks = self.zero_ms.is_none() || !self.looks.is_empty();
        !self.is_over() && (looks || self.schedule.has_watchers())
    }

    /// Is nothing due any more?
    pub fn is_over(&self) -> bool {
        let idle = self.running.is_empty() && self.looks.is_empty();
        let all = self.zero_ms.is_some() && idle && self.schedule.is_spent(self.application_ended);
        self.trouble.is_some() || self.time_is_over || all
    }

    /// The steps that wait for calls of the application, by their places.
    pub fn awaited_calls(&self) -> Vec<(NthCall, usize)> {
        let steps = self.scenario.timeline.iter().enumerate();
        let awaited = steps.filter_map(|(index, step)| match &step.trigger {
            Trigger::Before(call) => Some((call.clone(), index)),
            _ => None,
        });
        awaited.collect()
    }

    /// The application makes the call that this step waits for.
    pub fn call_arrives(&mut self, index: usize, now_ms: i64) {
        self.steps[index].held_ms.get_or_insert(now_ms);
        self.reschedule(index);
    }

    /// Has this step been done, so that the call which waits for it can go on?
    pub fn is_done(&self, index: usize) -> bool {
        self.steps[index].done_ms.is_some()
    }

    /// What has ended since somebody last asked, in that order.
    pub fn news(&mut self) -> impl Iterator<Item = &StepRecord> {
        let news = std::mem::take(&mut self.news);
        news.into_iter().map(|record| &self.records[&record])
    }

    /// When the timeline began, in the driver's milliseconds.
    pub fn zero_ms(&self) -> Option<i64> {
        self.zero_ms
    }
}

fn setup_words(region: &str, call: &Call) -> String {
    format!("{} {} in {region}", call.operation(), call.about())
}

#[cfg(test)]
mod tests;
