//! Finds errors that outlive their fault: one test gives up, and a later one gets the same error
//! from a cache, although none of its own requests was refused.

use std::collections::BTreeMap;

use meridian_harness::trace::TracedRequest;
use meridian_scenario::TestEffect;

use super::Search;
use crate::cause::Rule;
use crate::gaps::OUT_OF_TIME;
use crate::plan::State;
use crate::rules::THROTTLED;
use crate::runner::Run;
use crate::schedule::Trial;
use crate::verdict::Problem;
use crate::verdict::error_text::{named_in_error, summary};

impl Search<'_> {
    /// Whether a trial has given up at a line that may fill a cache, since no other test reaches it.
    pub(super) fn may_cache_error(&self, trial: &Trial, problem: &Problem) -> bool {
        matches!(problem.cause.rule, Rule::GivesUp | Rule::NoFailover)
            && matches!(&trial.faults()[..], [it] if matches!(&it.effect, TestEffect::Refuse { code, .. } if code == THROTTLED))
            && self.fault_free.trace.tests.len() > 1
            && !problem.fatal.path().is_empty()
            && self.suite.is_only_test_at_line(&problem.fatal)
    }

    /// Repeats such trials in runs of the whole suite.
    pub(super) async fn find_cached_errors(&self) -> anyhow::Result<()> {
        let mut by_test: BTreeMap<_, Vec<Trial>> = BTreeMap::new();
        for trial in self.progress.borrow().may_cache_errors.clone() {
            by_test.entry(trial.test().clone()).or_default().push(trial);
        }
        loop {
            let trials: Vec<Trial> = by_test.values_mut().filter_map(Vec::pop).collect();
            if trials.is_empty() {
                // Until here, an interrupted hunt saves them.
                self.progress.borrow_mut().may_cache_errors.clear();
                return Ok(());
            }
            let Some(run) = self.run_whole_suite(&trials).await? else {
                continue;
            };
            for (index, trial) in trials.iter().enumerate() {
                // An earlier test's cached error can keep this one from its own fault.
                let was_reached = run.trace.triggers[index].is_some();
                if !was_reached || self.repeated_error(&run, index).is_some() {
                    self.confirm_cached_error(trial).await?;
                }
            }
        }
    }

    async fn run_whole_suite(&self, trials: &[Trial]) -> anyhow::Result<Option<Run>> {
        let run = self
            .run(&None, trials.iter().flat_map(Trial::faults).collect())
            .await?;
        if run.is_none() {
            trials
                .iter()
                .for_each(|it| self.set_state(it, State::NotTried(OUT_OF_TIME)));
        }
        Ok(run)
    }

    async fn confirm_cached_error(&self, trial: &Trial) -> anyhow::Result<()> {
        let Some(run) = self.run_whole_suite(std::slice::from_ref(trial)).await? else {
            return Ok(());
        };
        let Some(error) = self.repeated_error(&run, 0) else {
            return Ok(());
        };
        let faults = trial.faults();
        let problem = self.evidence(trial, &run, &faults, 0).cached_error(error);
        self.record(trial, &problem, &run, false)
    }

    /// Describes a test without an injected error of its own that has failed with that of a fault.
    fn repeated_error(&self, run: &Run, fault: usize) -> Option<String> {
        let trigger = &run.trace.requests[run.trace.triggers[fault]?];
        run.failed_tests().find_map(|name| {
            let test = Some(name.clone());
            let is_own_error = |it: &TracedRequest| it.scope.test == test && it.end().is_injected();
            let failure = run.failure_of(&test)?;
            let is_repeated = self.fault_free.has_passed(&test)
                && !run.trace.requests.iter().any(is_own_error)
                && named_in_error(&[trigger], &failure).is_some();
            is_repeated.then(|| {
                format!(
                    "after the fault has ended, {name} fails with {}",
                    summary(&failure)
                )
            })
        })
    }
}
