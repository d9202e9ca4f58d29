//! What follows from a trial with lag: which races it has tested, and which lag comes next.

use super::Search;
use crate::gaps::UNNOTICED;
use crate::kind::Kind;
use crate::plan::State;
use crate::rules::lag::extend;
use crate::rules::longest_delay::{at_full_length, can_be_skipped};
use crate::schedule::Trial;
use crate::verdict::Evidence;

impl Search<'_> {
    /// Notes the races that a trial has tested. False if it was planned for one, and changed no answer.
    pub(super) fn note_tested_races(&self, trial: &Trial, evidence: &Evidence<'_>) -> bool {
        let candidate = &mut self.progress.borrow_mut().plan.candidates[trial.0[0].candidate];
        let Some(planned) = &candidate.race else {
            return true;
        };
        candidate.tested_races = evidence.tested_races(planned);
        !candidate.tested_races.is_empty()
    }

    /// The application may have slept for a fixed time, or waited on a stream. The
    /// lag is made longer, and then replaced by one stale answer without a time limit.
    pub(super) fn retry_unnoticed_lag(&self, trial: &Trial, evidence: &Evidence<'_>) {
        // A stream sees lag between regions, but no stale read.
        let has_delayed_stream =
            evidence.kind == Kind::ReplicationLag && evidence.waits().any(|it| it.wait.is_stream());
        if has_delayed_stream {
            self.plan_longest_delay(trial, evidence);
        }
        let (plan, index) = (&mut self.progress.borrow_mut().plan, trial.0[0].candidate);
        let candidate = &mut plan.candidates[index];
        if candidate.placements[0]
            .faults
            .last_mut()
            .is_some_and(extend)
        {
            candidate.state = State::Waiting;
            return;
        }
        let is_follow_up = !candidate.kind.properties().follows.is_empty();
        let is_required = candidate.is_required && !is_follow_up;
        let may_replace = !is_follow_up
            && candidate.kind != Kind::RareStaleness
            && plan.kinds.contains(&Kind::RareStaleness);
        let race = candidate.race.as_ref().filter(|_| may_replace);
        let replacement = race.map(|it| it.single_answer(trial.0[0].faults[0].clone(), None));
        candidate.state = match has_delayed_stream {
            true => State::Survived,
            false if is_required && replacement.is_none() => State::NotTried(UNNOTICED),
            false => State::Dropped,
        };
        if let Some(fault) = replacement {
            plan.add_rare_follow_up(index, Kind::RareStaleness, fault)
                .is_required = is_required;
        }
    }

    /// The test runner's own timeout is shorter than the longest delay.
    pub(super) fn drop_longest_delay(&self, trial: &Trial) {
        let plan = &mut self.progress.borrow_mut().plan;
        let candidate = &mut plan.candidates[trial.0[0].candidate];
        candidate.state = State::Dropped;
        plan.untried_waiters.insert(candidate.site.clone());
    }

    /// After a lag that the application has survived.
    pub(super) fn plan_longest_delay(&self, trial: &Trial, evidence: &Evidence<'_>) {
        let [short] = evidence.faults else { return };
        let Some(long) = at_full_length(short).filter(|it| it != short) else {
            return;
        };
        let (plan, index) = (&mut self.progress.borrow_mut().plan, trial.0[0].candidate);
        let [usual, under_lag] = [evidence.fault_free, evidence.run].map(|run| {
            run.trace
                .requests
                .iter()
                .filter(|it| it.scope.test == short.test)
                .count()
        });
        if !plan.waiters.insert(plan.candidates[index].path) {
            return;
        }
        let streams = || {
            evidence
                .waits()
                .filter(|it| it.wait.is_stream() && !it.wait.faults.is_empty())
        };
        let is_skipped = streams().any(|it| it.wait.skipped_ms > 0)
            || can_be_skipped(&long, &evidence.requests());
        if evidence.run.time.has_plugin && is_skipped {
            let added = plan.add_rare_follow_up(index, Kind::ReplicationLag, long);
            // The time passes for all tests of the run.
            added.placements[0].is_exclusive = true;
        } else if under_lag > usual || streams().next().is_some() {
            plan.untried_waiters
                .insert(plan.candidates[index].site.clone());
        }
    }
}
