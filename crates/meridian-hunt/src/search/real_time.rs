//! Keeps skipped time from causing a finding. A native clock or a file's date does not follow it, so
//! a correct program can fail.

use meridian_harness::SkipWaits;

use super::Search;
use crate::gaps::UNCONFIRMED;
use crate::plan::State;
use crate::runner::Run;
use crate::schedule::Trial;
use crate::verdict::{Problem, Verdict};

impl Search<'_> {
    /// Returns the failure in real time. Without one, the trial is settled.
    pub(super) async fn repeat_in_real_time(
        &self,
        trial: &Trial,
    ) -> anyhow::Result<Option<(Problem, Run)>> {
        let faults = trial.faults();
        let run = self
            .run_tests(&[trial.test()], faults.clone(), SkipWaits::Never)
            .await?;
        let Some(run) = run.filter(|it| !self.is_unfinished(it, trial.test())) else {
            self.set_state(trial, State::NotTried(UNCONFIRMED));
            return Ok(None);
        };
        let evidence = self.evidence(trial, &run, &faults, 0);
        match evidence.verdict() {
            Verdict::Problem(problem) => return Ok(Some((*problem, run))),
            Verdict::Survived => {
                self.note(format!(
                    "{} failed when waits were skipped, and passed the same fault in real time: \
                     it may read a clock that does not skip, or be flaky",
                    trial.test().as_deref().unwrap_or("the command")
                ));
                self.settle(trial, &evidence, &Verdict::Survived, true);
            }
            verdict => self.settle(trial, &evidence, &verdict, true),
        }
        Ok(None)
    }
}
