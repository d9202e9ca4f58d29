//! From a failure to a finding: halves the faults, shrinks them, and repeats the failure with its
//! test alone.

use std::time::Duration;

use meridian_chaos::Effect;
use meridian_scenario::TestEffect;
use meridian_scenario::test_fault::Until;

use super::Search;
use crate::cause::Rule;
use crate::finding::Severity;
use crate::gaps::{HALVING_UNFINISHED, NOT_REPEATED, UNCONFIRMED};
use crate::plan::State;
use crate::rules::longest_delay::is_longest_delay;
use crate::rules::staleness::STALE_READS;
use crate::runner::Run;
use crate::schedule::Trial;
use crate::verdict::{Problem, Verdict};

/// A failure is not confirmed in real time if that takes this much longer.
const REAL_TIME_MAX: Duration = Duration::from_secs(30);

/// What a trial does when its test runs alone.
enum Repeat {
    Fails(Box<(Problem, Run)>),
    Passes(Box<Run>),
    OutOfTime,
}

impl Search<'_> {
    async fn repeat(&self, trial: &Trial) -> anyhow::Result<Repeat> {
        let faults = trial.faults();
        let Some(run) = self.run(trial.test(), faults.clone()).await? else {
            return Ok(Repeat::OutOfTime);
        };
        Ok(match self.evidence(trial, &run, &faults, 0).verdict() {
            Verdict::Problem(problem) if !self.happens_in_control(trial, &problem) => {
                Repeat::Fails(Box::new((*problem, run)))
            }
            _ => Repeat::Passes(Box::new(run)),
        })
    }

    /// Settles a trial whose test failed in `run`.
    pub(super) async fn verify(
        &self,
        trial: &Trial,
        problem: Problem,
        run: &Run,
        was_alone: bool,
    ) -> anyhow::Result<()> {
        let mut trial = trial.clone();
        if trial.0.len() > 1 && problem.is_direct {
            let blamed = Trial(vec![trial.0[problem.blamed].clone()]);
            self.set_state(&trial, State::Waiting);
            self.set_state(&blamed, State::Running);
            return Box::pin(self.verify(
                &blamed,
                Problem {
                    blamed: 0,
                    ..problem
                },
                run,
                false,
            ))
            .await;
        }
        if trial.0.len() == 1 && self.is_known(&problem) {
            return self.record(&trial, &problem, run, false);
        }
        // One control run shows whether state outside KMS outlives a run. Terraform's is restored.
        let may_keep_state =
            self.progress.borrow().controls.is_empty() && !self.executor.shares_state();
        let needs_control = !problem.is_direct || may_keep_state;
        if needs_control
            && !self.happens_in_control(&trial, &problem)
            && !self.control(&trial).await?
        {
            return Ok(());
        }
        if self.happens_in_control(&trial, &problem) {
            self.set_state(&trial, State::Survived);
            return Ok(());
        }
        // The scenario for a key that is left over counts the keys of its test alone.
        let needs_own_run = problem.cause.rule == Rule::KeyLeftOver && !was_alone;
        if problem.is_direct && problem.severity == Severity::Warning && !needs_own_run {
            return self.record(&trial, &problem, run, false);
        }
        if trial.0.len() > 1 {
            let Some(smaller) = self.halve(&trial).await? else {
                self.set_state(&trial, State::NotTried(HALVING_UNFINISHED));
                return Ok(());
            };
            self.set_state(&trial, State::Waiting);
            self.set_state(&smaller, State::Running);
            trial = smaller;
        }
        self.confirm(&trial, &problem, was_alone).await
    }

    /// What a test changes can depend on the tests before it, and not on the fault.
    fn happens_in_control(&self, trial: &Trial, problem: &Problem) -> bool {
        let controls = &self.progress.borrow().controls;
        let both = controls.get(trial.test()).zip(problem.damage);
        both.is_some_and(|(control, it)| control.count(it.change) == it.actual)
    }

    /// Whether a finding already explains a problem, so that it needs no runs of its own.
    pub(super) fn is_known(&self, problem: &Problem) -> bool {
        let line = problem.frame.as_ref().map(|it| (&it.file, it.line));
        let findings = &self.progress.borrow().findings;
        findings.iter().any(|it| {
            let is_same_line =
                line.is_some() && it.location.as_ref().map(|it| (&it.file, it.line)) == line;
            // The same error at the same line needs no second proof for another caller.
            let is_other_caller = is_same_line
                && it.rule == problem.cause.rule
                && it.severity == problem.severity
                && it.rule != Rule::KeyLeftOver;
            match it.id == problem.cause.id {
                true => it.severity >= problem.severity && (problem.is_direct || is_same_line),
                false => problem.is_direct && is_other_caller,
            }
        })
    }

    /// The smallest part of a trial that still fails. Nothing if the budget ran out.
    async fn halve(&self, trial: &Trial) -> anyhow::Result<Option<Trial>> {
        let mut members = &trial.0[..];
        'smaller: while members.len() > 1 {
            let (left, right) = members.split_at(members.len() / 2);
            for half in [left, right] {
                match self.repeat(&Trial(half.to_vec())).await? {
                    Repeat::Fails(_) => {
                        members = half;
                        continue 'smaller;
                    }
                    Repeat::Passes(_) => {}
                    Repeat::OutOfTime => return Ok(None),
                }
            }
            break;
        }
        Ok(Some(Trial(members.to_vec())))
    }

    /// Repeats a failure with its test alone, in its smallest form that fails.
    async fn confirm(
        &self,
        trial: &Trial,
        problem: &Problem,
        was_alone: bool,
    ) -> anyhow::Result<()> {
        // After a failure that no other test can have caused, one pass does not decide.
        let repeats = std::iter::repeat_n(trial.clone(), 1 + usize::from(was_alone));
        let forms: Vec<Trial> = shrink(trial, problem).into_iter().chain(repeats).collect();
        for (index, form) in forms.iter().enumerate() {
            let is_last = index + 1 == forms.len();
            match self.repeat(form).await? {
                Repeat::Fails(failed) => {
                    return self.conclude(form, *failed, was_alone && is_last).await;
                }
                Repeat::Passes(run) if is_last => {
                    let faults = form.faults();
                    let evidence = self.evidence(form, &run, &faults, 0);
                    match evidence.verdict() {
                        Verdict::Survived if was_alone => {
                            self.set_state(trial, State::NotTried(NOT_REPEATED))
                        }
                        Verdict::NotReached { test_failed: true }
                            if !self.control(trial).await? => {}
                        verdict => self.settle(trial, &evidence, &verdict, true),
                    }
                }
                Repeat::Passes(_) => {}
                Repeat::OutOfTime => {
                    self.set_state(trial, State::NotTried(UNCONFIRMED));
                    break;
                }
            }
        }
        Ok(())
    }

    /// Records a repeated failure, unless it may be chance.
    async fn conclude(
        &self,
        trial: &Trial,
        (problem, run): (Problem, Run),
        sometimes: bool,
    ) -> anyhow::Result<()> {
        let needs_real_time = problem
            .real_time_needed
            .is_some_and(|it| it <= REAL_TIME_MAX);
        if needs_real_time && !sometimes && !self.is_known(&problem) {
            return match self.repeat_in_real_time(trial).await? {
                Some((problem, run)) if self.control(trial).await? => {
                    self.record(trial, &problem, &run, false)
                }
                _ => Ok(()),
            };
        }
        if !problem.is_direct
            && !self.is_known(&problem)
            && (sometimes || problem.severity == Severity::Error)
        {
            // Nothing in the error points to the fault, so the test has to fail and pass once more.
            let doubt = match self.repeat(trial).await? {
                Repeat::Fails(_) if !sometimes => None,
                Repeat::OutOfTime => Some(UNCONFIRMED),
                _ => Some(NOT_REPEATED),
            };
            if !self.control(trial).await? {
                return Ok(());
            }
            if let Some(reason) = doubt {
                self.set_state(trial, State::NotTried(reason));
                return Ok(());
            }
        }
        self.record(trial, &problem, &run, sometimes)
    }
}

/// The trial with a fault that ends right after the fatal request, and not after some time, so that
/// it repeats on any machine.
fn shrink(trial: &Trial, problem: &Problem) -> Option<Trial> {
    let [member] = &trial.0[..] else { return None };
    let mut member = member.clone();
    let fault = member.faults.get_mut(problem.blamed)?;
    // What these have delayed stays late after their end.
    let outlasts_its_end = matches!(&fault.effect, TestEffect::Fault(it)
        if matches!(it.0.effect, Some(Effect::Delay(_) | Effect::SlowReplicas(_))));
    if outlasts_its_end
        || is_longest_delay(fault)
        || matches!(fault.effect, TestEffect::Refuse { .. })
        || !(1..=STALE_READS).contains(&problem.noticed)
    {
        return None;
    }
    fault.lasting.take()?;
    fault.until = Some(Until {
        requests: problem.noticed,
        region: problem.fatal.region.to_string(),
    });
    Some(Trial(vec![member]))
}
