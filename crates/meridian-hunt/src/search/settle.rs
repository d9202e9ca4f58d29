//! Updates the plan after a trial: what is done, what another test has to try, and what follows.

use meridian_harness::trace::{AttemptEnd, TracedRequest};
use meridian_scenario::TestEffect;

use super::Search;
use crate::cause::Rule;
use crate::finding::Severity;
use crate::gaps::{NOT_REACHED, OUTLASTED, SKIPPED, TEST_TIMEOUT};
use crate::kind::{Kind, OnFailure};
use crate::merging::Reaction;
use crate::plan::State;
use crate::rules::longest_delay::is_longest_delay;
use crate::runner::Run;
use crate::schedule::Trial;
use crate::suite::{is_use, is_write};
use crate::verdict::{Evidence, Problem, Verdict};

/// How many more tests get a fault whose error or timeout the application swallowed.
const SWALLOWED_RETRIES: usize = 5;

/// How many more tests get a fault whose call did not come.
const OTHER_TESTS_AFTER_MISS: usize = 2;

/// Whether the application met a lasting refusal by repeating the request until it succeeded.
fn retries(evidence: &Evidence<'_>) -> bool {
    let requests = evidence.requests();
    evidence.fault_kinds[0].properties().on_failure == OnFailure::Outage
        && requests.first().is_some_and(|it| !it.path().is_empty())
        && requests
            .iter()
            .take_while(|it| it.repeats(requests[0]))
            .any(|it| !it.end().is_injected())
}

/// What a retry does to the results of other tests is left to `refused-calls`.
fn only_retries(evidence: &Evidence<'_>) -> bool {
    let successes_in = |run| successes(run, evidence.requests()[0]);
    evidence.faults.len() == 1
        && retries(evidence)
        && successes_in(evidence.run) == successes_in(evidence.fault_free)
}

/// How often a line succeeded in a test. A loop that skips a failed item looks like a retry, but
/// succeeds less often.
fn successes(run: &Run, like: &TracedRequest) -> usize {
    let at_line = run
        .trace
        .requests
        .iter()
        .filter(|it| it.scope == like.scope && it.has_stack_of(like));
    at_line
        .filter(|it| *it.end() == AttemptEnd::Succeeded)
        .count()
}

/// Whether the application repeated the refused request until it succeeded, perhaps together with
/// other requests that it also sends without a fault.
fn retries_its_step(evidence: &Evidence<'_>) -> bool {
    let requests = evidence.requests();
    let refused = requests[0];
    let Some(served) = requests
        .iter()
        .position(|it| it.repeats(refused) && !it.end().is_injected())
    else {
        return false;
    };
    let is_usual = |request: &&TracedRequest| {
        let mut usual = evidence.fault_free.trace.requests.iter();
        usual.any(|it| {
            (&it.scope, &it.operation, &it.region)
                == (&request.scope, &request.operation, &request.region)
                && request.has_stack_of(it)
        })
    };
    // Time has passed under the fault, so a loop may have polled less often.
    let may_be_poll = !is_write(refused) && !is_use(refused);
    !refused.path().is_empty()
        && requests[..served]
            .iter()
            .all(|it| it.may_share_call_with(refused) && is_usual(it))
        && (may_be_poll
            || successes(evidence.run, refused) == successes(evidence.fault_free, refused))
}

/// Whether a refused write has succeeded in the end, as often as without the fault.
fn recovers(evidence: &Evidence<'_>) -> bool {
    let refused = evidence.requests()[0];
    let [usual, actual] = [evidence.fault_free, evidence.run].map(|it| successes(it, refused));
    is_write(refused) && !refused.path().is_empty() && actual == usual && actual > 0
}

fn reaction(evidence: &Evidence<'_>, problem: Option<&Problem>) -> Reaction {
    let requests = evidence.requests();
    let only_repeats = || {
        let mut own = requests
            .iter()
            .filter(|it| it.shares_faults_with(requests[0]));
        own.all(|it| it.repeats(requests[0]))
    };
    match problem.map(|it| (it.cause.rule, it.is_direct)) {
        None | Some((Rule::SlowFailover, _)) if retries_its_step(evidence) => Reaction::Retries,
        Some((Rule::GivesUp | Rule::NoFailover, true)) if only_repeats() => Reaction::GivesUp,
        None if recovers(evidence) => Reaction::Recovers,
        _ => Reaction::Other,
    }
}

impl Search<'_> {
    /// Records a verdict that is not a problem.
    pub(super) fn settle(
        &self,
        trial: &Trial,
        evidence: &Evidence<'_>,
        verdict: &Verdict,
        was_alone: bool,
    ) {
        let all_began = (0..evidence.faults.len()).all(|it| evidence.trigger(it).is_some());
        match verdict {
            Verdict::TestSkipped => return self.set_state(trial, State::NotTried(SKIPPED)),
            Verdict::Outlasted => return self.skip_lasting_faults(trial),
            Verdict::Unnoticed => return self.retry_unnoticed_lag(trial, evidence),
            Verdict::Survived if all_began && !self.note_tested_races(trial, evidence) => {
                return self.retry_unnoticed_lag(trial, evidence);
            }
            Verdict::Survived => self.plan_longest_delay(trial, evidence),
            Verdict::TestTimedOut if is_longest_delay(&evidence.faults[0]) => {
                return self.drop_longest_delay(trial);
            }
            _ => {}
        }
        if let Verdict::TestTimedOut = verdict {
            let is_final = was_alone && trial.0.len() == 1;
            let mut progress = self.progress.borrow_mut();
            for member in &trial.0 {
                let candidate = &mut progress.plan.candidates[member.candidate];
                candidate.runs_alone = true;
                candidate.state = if is_final {
                    State::NotTried(TEST_TIMEOUT)
                } else {
                    State::Waiting
                };
            }
            return;
        }
        self.plan_follow_ups(trial, evidence, None);
        if only_retries(evidence) {
            let plan = &mut self.progress.borrow_mut().plan;
            plan.drop_same_path(trial.0[0].candidate);
            plan.share_tests_of_client(trial.0[0].candidate);
        }
        let mut first = 0;
        for member in &trial.0 {
            let began =
                (first..first + member.faults.len()).all(|it| evidence.trigger(it).is_some());
            first += member.faults.len();
            let single = Trial(vec![member.clone()]);
            match began {
                true if self.retry_elsewhere(&single, evidence) => {}
                true => self.set_state(&single, State::Survived),
                false => {
                    self.move_operator_earlier(&single, evidence);
                    self.miss(&single, was_alone && trial.0.len() == 1);
                }
            }
        }
    }

    /// An operator changes only a key at rest. If one line calls several regions at once, the
    /// request that came first without faults may usually come second.
    fn move_operator_earlier(&self, trial: &Trial, evidence: &Evidence<'_>) {
        let candidates = &mut self.progress.borrow_mut().plan.candidates;
        let [fault] = &mut candidates[trial.0[0].candidate].placements[0].faults[..] else {
            return;
        };
        let requests = &evidence.run.trace.requests;
        if let TestEffect::Operator(_) = fault.effect
            && let Some(planned) = requests
                .iter()
                .filter(|it| it.is_counted_by(fault))
                .nth(fault.call - 1)
            && let Some(first) = requests[..planned.index].last()
            && (&first.scope, &first.stack, &first.operation)
                == (&planned.scope, &planned.stack, &planned.operation)
        {
            fault.region = first.region.to_string();
            fault.call = requests[..planned.index]
                .iter()
                .filter(|it| it.is_counted_by(fault))
                .count();
        }
    }

    /// For a trial whose test had others too. Anything but a retry needs the test to itself.
    pub(super) fn settle_shared(&self, trial: &Trial, evidence: &Evidence<'_>, verdict: &Verdict) {
        let index = trial.0[0].candidate;
        let candidate = self.progress.borrow().plan.candidates[index].clone();
        let has_coped = || match &candidate.race {
            Some(race) => evidence.tested_races(race).contains(&race.id),
            // Time has passed under the other faults, so a loop may have polled less often.
            None => {
                self.suite.frame(evidence.requests()[0]) == candidate.site.frame.as_ref()
                    && (retries(evidence) || retries_its_step(evidence))
            }
        };
        if matches!(verdict, Verdict::Survived) && has_coped() {
            return self.settle(trial, evidence, verdict, false);
        }
        // The fault that the failed request has noticed gets the test to itself.
        let is_failure_of_other = matches!(verdict, Verdict::Problem(it)
            if !it.fatal.faults.is_empty() && !it.fatal.faults.contains(&evidence.offset));
        let candidate = &mut self.progress.borrow_mut().plan.candidates[index];
        (candidate.state, candidate.shares_test) = (State::Waiting, Some(is_failure_of_other));
    }

    /// The same client would outlast the others too, and each would take as long.
    fn skip_lasting_faults(&self, trial: &Trial) {
        self.set_state(trial, State::NotTried(OUTLASTED));
        let candidates = &mut self.progress.borrow_mut().plan.candidates;
        let client = candidates[trial.0[0].candidate].client.clone();
        for it in candidates
            .iter_mut()
            .filter(|it| it.state == State::Waiting && it.client == client)
        {
            if it
                .fault_kinds
                .iter()
                .any(|it| it.properties().on_failure == OnFailure::Outage)
            {
                it.state = State::NotTried(OUTLASTED);
            }
        }
    }

    /// A test that passes although its application swallowed an error may just not check enough, so
    /// a few other tests get the fault too. Returns whether one will.
    fn retry_elsewhere(&self, trial: &Trial, evidence: &Evidence<'_>) -> bool {
        let candidate = &mut self.progress.borrow_mut().plan.candidates[trial.0[0].candidate];
        let retries = matches!(
            candidate.kind,
            Kind::PersistentErrors | Kind::SlowCalls | Kind::HungCalls
        ) && candidate.swallowed < SWALLOWED_RETRIES
            && evidence.swallows_error()
            && candidate.avoid(trial.test());
        if retries {
            candidate.swallowed += 1;
            candidate.state = State::Waiting;
        }
        retries
    }

    /// Plans from a run in which the application coped with its faults, or gave up.
    pub(super) fn plan_follow_ups(
        &self,
        trial: &Trial,
        evidence: &Evidence<'_>,
        problem: Option<&Problem>,
    ) {
        let plan = &mut self.progress.borrow_mut().plan;
        let kind = plan.candidates[trial.0[0].candidate].kind;
        if let (Some(error), Some(_)) = (
            plan.candidates[trial.0[0].candidate].error,
            evidence.trigger(0),
        ) {
            plan.reactions.add(error, reaction(evidence, problem));
        }
        let is_trigger = |it: &Problem| evidence.trigger(0) == Some(it.fatal.index);
        let is_waiting = problem.is_some_and(|it| it.cause.rule == Rule::Undecided)
            && evidence.run.was_stopped_in(trial.test());
        if is_waiting
            || problem
                .is_some_and(|it| it.cause.rule == Rule::GivesUp && it.is_direct && is_trigger(it))
        {
            plan.drop_same_path(trial.0[0].candidate);
        }
        let is_error = problem.is_some_and(|it| it.severity == Severity::Error);
        if is_error
            || is_waiting
            || evidence.is_rare
            || !Kind::CombinedFaults.properties().follows.contains(&kind)
        {
            return;
        }
        for (index, fault) in evidence.faults.iter().enumerate() {
            if let Some(trigger) = evidence.trigger(index) {
                plan.add_follow_ups((kind, fault), trigger, &evidence.run.trace, &self.suite);
            }
        }
    }

    /// The test did not make the call. Another test gets the fault, then a run of its own, and
    /// in the end one with the whole suite.
    pub(super) fn miss(&self, trial: &Trial, was_alone: bool) {
        let progress = &mut *self.progress.borrow_mut();
        for member in &trial.0 {
            let candidate = &mut progress.plan.candidates[member.candidate];
            candidate.misses += 1;
            candidate.state = State::Waiting;
            if candidate.misses <= OTHER_TESTS_AFTER_MISS && candidate.avoid(trial.test()) {
                continue;
            }
            if !candidate.kind.properties().follows.is_empty() {
                candidate.state = State::Dropped;
            } else if was_alone && trial.0.len() == 1 {
                // A loop over the keys of earlier tests is shorter without them.
                let has_others = trial.test().is_some() && self.fault_free.trace.tests.len() > 1;
                if !(has_others && progress.need_whole_suite.insert(trial.test().clone())) {
                    candidate.state = State::NotTried(NOT_REACHED);
                }
            } else {
                candidate.runs_alone = true;
            }
        }
    }

    pub(super) fn set_state(&self, trial: &Trial, state: State) {
        let mut progress = self.progress.borrow_mut();
        for member in &trial.0 {
            progress.plan.candidates[member.candidate].state = state;
        }
    }
}
