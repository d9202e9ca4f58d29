//! The hunt itself: the calm run, then runs with faults until the plan or the budget is used up.

mod cached_errors;
mod calm_run;
mod control;
mod record;
#[cfg(test)]
mod scripted;
mod settle;
#[cfg(test)]
mod tests;
mod verify;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::anyhow;
use futures::channel::oneshot;
use futures::future::Shared;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt};
use meridian_harness::app::Exit;
use meridian_harness::trace::balance::Balance;
use meridian_harness::{Control, SkipWaits, advice};
use meridian_scenario::{TestEffect, TestFault};

use crate::baseline::Baseline;
use crate::finding::{Finding, FindingFiles};
use crate::kind::Kind;
use crate::plan::{Plan, State};
use crate::report::Report;
use crate::runner::{Run, RunExecutor, RunRequest, Runner, last_lines};
use crate::schedule::{Trial, delay_of, next_run};
use crate::suite::{Suite, TestId};
use crate::verdict::{Evidence, Verdict};

const CALM_TIME_LIMIT: Duration = Duration::from_secs(600);
/// A run, and each test in it, may take this many times as long as in the calm run, and some more.
const TIME_LIMIT_FACTOR: u32 = 5;
const TIME_LIMIT_MARGIN: Duration = Duration::from_secs(30);
/// What a fault adds to the time limit for the SDK's backoff, and for a call that hangs. The longest
/// default read timeout is boto3's 60 s.
const BACKOFF_TIME: Duration = Duration::from_secs(60);
const HANG_TIME: Duration = Duration::from_secs(75);
/// How long a run should take at most, so that findings appear early. A calm run may be longer.
const RUN_TIME: Duration = Duration::from_secs(20);
const FIRST_RUN_TIME: Duration = Duration::from_secs(2);

const OUT_OF_TIME: &str = "the budget ran out";

pub struct Options<'a> {
    /// The command and its cluster.
    pub plan: meridian_harness::Plan,
    /// No run begins after this time.
    pub budget: Duration,
    /// The default kinds if empty.
    pub only: Vec<Kind>,
    /// How many runs go on in parallel.
    pub jobs: usize,
    /// A line of `sh` that runs before each run.
    pub before_each: Option<OsString>,
    pub baseline: &'a Baseline,
    /// Where the files of findings go, if not to the default.
    pub directory: Option<PathBuf>,
    /// The command line that runs a scenario file.
    pub again: &'a dyn Fn(&Path) -> String,
    pub on_event: &'a dyn Fn(Event<'_>),
}

pub enum Event<'a> {
    CalmRun {
        tests: usize,
        requests: usize,
        took: Duration,
    },
    Progress {
        done: usize,
        planned: usize,
    },
    Finding(&'a Finding),
    /// Something about the tests themselves, such as that one is flaky.
    Note(&'a str),
    /// About the command's setup.
    Warning(&'a str),
}

struct Search<'a> {
    options: &'a Options<'a>,
    executor: &'a dyn RunExecutor,
    calm: Run,
    skip_waits: SkipWaits,
    suite: Suite,
    progress: RefCell<Progress>,
}

/// What the runs change. It is never borrowed across an await.
struct Progress {
    plan: Plan,
    findings: Vec<Finding>,
    files: FindingFiles,
    notes: Vec<String>,
    runs: usize,
    /// What each test that has passed a control run changed in it.
    controls: BTreeMap<TestId, Balance>,
    /// The tests that pass, or make all their calls, only after other tests.
    need_whole_suite: BTreeSet<TestId>,
    /// The tests that also fail without a fault.
    unstable: BTreeSet<TestId>,
    may_cache_errors: Vec<Trial>,
}

/// A run that is not settled yet.
#[derive(Clone)]
struct OpenRun {
    candidates: Vec<usize>,
    settled: Shared<oneshot::Receiver<()>>,
}

/// Runs a whole hunt.
///
/// # Errors
/// The command cannot run, fails without any fault, or makes no call; or the hunt is interrupted.
pub async fn hunt(options: &Options<'_>, control: &Control) -> anyhow::Result<Report> {
    let runner = Runner::new(&options.plan, control, options.before_each.as_deref()).await?;
    search(options, &runner).await
}

async fn search(options: &Options<'_>, executor: &dyn RunExecutor) -> anyhow::Result<Report> {
    let time_limit = CALM_TIME_LIMIT.max(options.budget);
    let calm_run::CalmRun {
        run: calm,
        skip_waits,
        note,
    } = calm_run::run(executor, options.plan.app.skip_waits, time_limit).await?;
    check_calm(&calm, options)?;
    (options.on_event)(Event::CalmRun {
        tests: calm.trace.tests.len(),
        requests: calm.trace.requests.len(),
        took: calm.took,
    });
    let suite = Suite::of(&calm.trace);
    let progress = RefCell::new(Progress {
        plan: Plan::new(Kind::selected(&options.only), &suite, &calm.trace),
        findings: Vec::new(),
        files: FindingFiles {
            directory: options.directory.clone(),
        },
        notes: Vec::new(),
        runs: 1,
        controls: BTreeMap::new(),
        need_whole_suite: BTreeSet::new(),
        unstable: BTreeSet::new(),
        may_cache_errors: Vec::new(),
    });
    let search = Search {
        options,
        executor,
        calm,
        skip_waits,
        suite,
        progress,
    };
    note.into_iter().for_each(|it| search.note(it));
    let failing_tests = search.leave_out_failing_tests();
    if let Some(variable) = search.calm.lost_plugin {
        search.note(format!(
            "the plugin did not load, so tests and lines are unknown: the command must keep ${variable}, not replace it, and must not bundle the SDK"
        ));
    }
    search.report_calm_harm()?;
    search.run_plan().await?;
    search.find_cached_errors().await?;
    let mut progress = search.progress.into_inner();
    for candidate in &mut progress.plan.candidates {
        if candidate.state == State::Waiting {
            candidate.state = State::NotTried(OUT_OF_TIME);
        }
    }
    progress.findings.sort_by_key(Finding::harm_rank);
    Ok(Report {
        failing_tests,
        calm_failed: search.calm.failure_of(&None).is_some(),
        has_lost_plugin: search.calm.lost_plugin.is_some(),
        findings: progress.findings,
        notes: progress.notes,
        runs: progress.runs,
        took: executor.elapsed(),
        calm_took: search.calm.took,
        tests: search.calm.trace.tests.len(),
        is_restricted: !options.only.is_empty(),
        plan: progress.plan,
    })
}

fn check_calm(calm: &Run, options: &Options<'_>) -> anyhow::Result<()> {
    for warning in &calm.setup_warnings {
        (options.on_event)(Event::Warning(warning));
    }
    let mut callers = calm.trace.requests.iter().map(|it| &it.scope.test);
    if calm.failed_tests().next().is_some()
        && calm.exit != Some(Exit::TimedOut)
        && callers.any(|it| calm.has_passed(it))
    {
        return Ok(());
    }
    let error = match calm.exit.and_then(|it| it.failure()) {
        Some(why) => format!(
            "the command {why} without any fault:\n{}",
            last_lines(&calm.output, 15)
        ),
        None if calm.no_calls_causes.is_empty() => return Ok(()),
        None => "the command made no KMS call".to_owned(),
    };
    Err(
        match (&calm.missing_keys, calm.no_calls_causes.as_slice()) {
            (Some(keys), _) => advice(
                error,
                format!(
                    "{keys}; `meridian test --write-seed-file FILE` writes a seed file for them"
                ),
            ),
            (None, []) => anyhow!(error),
            (None, causes) => advice(
                error,
                format!("what was seen:\n  - {}", causes.join("\n  - ")),
            ),
        },
    )
}

impl Search<'_> {
    async fn run_plan(&self) -> anyhow::Result<()> {
        let mut running = FuturesUnordered::new();
        let mut open: Vec<OpenRun> = Vec::new();
        loop {
            self.show_progress();
            while running.len() < self.options.jobs && !self.time_left().is_zero() {
                let time = match self.progress.borrow().runs {
                    1 => FIRST_RUN_TIME,
                    _ => RUN_TIME.max(self.calm.took).min(self.time_left()),
                };
                let time = time / u32::try_from(self.options.jobs).unwrap_or(1);
                let trials = next_run(
                    &mut self.progress.borrow_mut().plan.candidates,
                    &self.calm.trace,
                    time,
                );
                if trials.is_empty() {
                    break;
                }
                open.retain(|it| it.settled.clone().now_or_never().is_none());
                let (sender, settled) = oneshot::channel();
                let candidates = trials.iter().map(|it| it.0[0].candidate).collect();
                running.push(self.try_all(trials, open.clone()).inspect(|_| drop(sender)));
                open.push(OpenRun {
                    candidates,
                    settled: settled.shared(),
                });
            }
            match running.next().await {
                Some(done) => done?,
                None => return Ok(()),
            }
        }
    }

    fn time_left(&self) -> Duration {
        self.options.budget.saturating_sub(self.executor.elapsed())
    }

    fn show_progress(&self) {
        let progress = self.progress.borrow();
        let states = progress.plan.candidates.iter().map(|it| it.state);
        let done = states
            .filter(|it| !matches!(it, State::Waiting | State::Running))
            .count();
        let planned = progress.plan.candidates.len();
        (self.options.on_event)(Event::Progress { done, planned });
    }

    /// The tests to run for these, or none for the whole command.
    fn selection(&self, tests: &[&TestId]) -> Vec<String> {
        let progress = self.progress.borrow();
        let id = |it: &&TestId| {
            (*it)
                .clone()
                .filter(|_| !progress.need_whole_suite.contains(*it))
        };
        tests
            .iter()
            .map(id)
            .collect::<Option<_>>()
            .unwrap_or_default()
    }

    /// Runs one test under these faults. Nothing if the budget ran out first.
    async fn run(&self, test: &TestId, faults: Vec<TestFault>) -> anyhow::Result<Option<Run>> {
        let run = self.run_tests(&[test], faults).await?;
        Ok(run.filter(|it| !self.is_unfinished(it, test)))
    }

    /// Whether the end of the budget may have stopped a test.
    fn is_unfinished(&self, run: &Run, test: &TestId) -> bool {
        run.was_stopped_in(test) && self.time_left().is_zero()
    }

    async fn run_tests(
        &self,
        tests: &[&TestId],
        faults: Vec<TestFault>,
    ) -> anyhow::Result<Option<Run>> {
        if self.time_left().is_zero() {
            return Ok(None);
        }
        let (selection, calm) = (self.selection(tests), &self.calm);
        let times = || calm.trace.tests.values().map(|it| it.duration);
        // Tests may have run in parallel, so their times can add up to more than the run's.
        let start = calm.took.saturating_sub(times().sum()).max(calm.took / 10);
        let longest = start + times().max().unwrap_or_default();
        let delay = faults.iter().map(longest_delay).max().unwrap_or_default();
        let stall_limit = longest * TIME_LIMIT_FACTOR + TIME_LIMIT_MARGIN + delay;
        let injected: Duration = faults
            .iter()
            .map(|it| longest_delay(it) + BACKOFF_TIME)
            .sum();
        let time_limit = calm.took * TIME_LIMIT_FACTOR + TIME_LIMIT_MARGIN + injected;
        let overtime = self
            .time_left()
            .saturating_add(calm.took * 2 + TIME_LIMIT_MARGIN);
        self.progress.borrow_mut().runs += 1;
        let run = self.executor.run(RunRequest {
            tests: selection,
            faults,
            time_limit: time_limit.min(overtime),
            stall_limit: Some(stall_limit),
            skip_waits: self.skip_waits,
        });
        run.await.map(Some)
    }

    fn evidence<'e>(
        &'e self,
        trial: &Trial,
        run: &'e Run,
        faults: &'e [TestFault],
        offset: usize,
    ) -> Evidence<'e> {
        let candidate = &self.progress.borrow().plan.candidates[trial.0[0].candidate];
        Evidence {
            kind: candidate.kind,
            is_rare: candidate.is_rare,
            suite: &self.suite,
            calm: &self.calm,
            run,
            faults,
            offset,
        }
    }

    /// Runs trials together, and settles each.
    async fn try_all(&self, trials: Vec<Trial>, earlier: Vec<OpenRun>) -> anyhow::Result<()> {
        let tests: Vec<&TestId> = trials.iter().map(Trial::test).collect();
        let Some(run) = self
            .run_tests(&tests, trials.iter().flat_map(Trial::faults).collect())
            .await?
        else {
            trials
                .iter()
                .for_each(|it| self.set_state(it, State::Waiting));
            return Ok(());
        };
        let (mut offset, was_alone) = (0, trials.len() == 1);
        let mut suspects = Vec::new();
        for trial in &trials {
            let faults = trial.faults();
            let evidence = self.evidence(trial, &run, &faults, offset);
            offset += faults.len();
            match evidence.verdict() {
                _ if self.is_unfinished(&run, trial.test()) => {
                    self.set_state(trial, State::Waiting)
                }
                Verdict::Problem(problem) => {
                    self.plan_follow_ups(trial, &evidence, Some(&problem));
                    suspects.push((trial, *problem));
                }
                Verdict::NotReached { test_failed: true } => {
                    if self.control(trial).await? {
                        self.miss(trial, was_alone);
                    }
                }
                verdict => self.settle(trial, &evidence, &verdict, was_alone),
            }
        }
        suspects
            .sort_by_key(|(_, problem)| std::cmp::Reverse((problem.severity, problem.is_direct)));
        for (trial, problem) in suspects {
            // Which fault a finding names must not depend on which parallel run is faster.
            for other in earlier
                .iter()
                .filter(|it| !self.is_known(&problem) && self.has_same_site(it, trial))
            {
                let _ = other.settled.clone().await;
            }
            self.verify(trial, problem, &run, was_alone).await?;
            self.show_progress();
        }
        Ok(())
    }

    fn has_same_site(&self, run: &OpenRun, trial: &Trial) -> bool {
        let all = &self.progress.borrow().plan.candidates;
        run.candidates
            .iter()
            .any(|it| all[*it].site == all[trial.0[0].candidate].site)
    }

    fn note(&self, text: String) {
        (self.options.on_event)(Event::Note(&text));
        self.progress.borrow_mut().notes.push(text);
    }
}

fn longest_delay(fault: &TestFault) -> Duration {
    match fault.effect {
        TestEffect::Hang => HANG_TIME,
        _ => delay_of(fault),
    }
}
