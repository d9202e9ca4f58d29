//! The hunt itself: the fault-free run, then runs with faults until the plan or the budget is used up.

mod cached_errors;
mod continuation;
mod control;
mod fault_free_run;
mod lag;
mod real_time;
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
use meridian_kms::WATCH_KEY_SET;
use meridian_scenario::{TestEffect, TestFault};
use serde::{Deserialize, Serialize};

use crate::baseline::Baseline;
use crate::finding::{Finding, FindingFiles};
use crate::gaps::OUT_OF_TIME;
use crate::kind::Kind;
use crate::plan::{Candidate, Plan, State};
use crate::report::{Report, Unconfirmed};
use crate::rules::deadlines::why_cache_is_untested;
use crate::runner::{Run, RunExecutor, RunRequest, Runner, last_lines};
use crate::schedule::{Costs, HANG_TIME, Trial, delay_of, next_run};
use crate::suite::{Suite, TestId};
use crate::verdict::{Evidence, Verdict};

const FAULT_FREE_TIME_LIMIT: Duration = Duration::from_secs(600);
/// A run, and each test in it, may take this many times as long as in the fault-free run, and some more.
const TIME_LIMIT_FACTOR: u32 = 5;
const TIME_LIMIT_MARGIN: Duration = Duration::from_secs(30);
/// Under faults at streams no SDK backs off, and a hang is the expected failure.
const STREAM_MARGIN: Duration = Duration::from_secs(10);
/// What a fault adds to the time limit for the SDK's backoff.
const BACKOFF_TIME: Duration = Duration::from_secs(60);
/// How long a run should take at most, so that findings appear early. A fault-free run may be longer.
const RUN_TIME: Duration = Duration::from_secs(20);
const FIRST_RUN_TIME: Duration = Duration::from_secs(2);

/// The budget for a complete hunt allows for the runs that an estimate cannot know.
const BUDGET_FACTOR: u32 = 2;
/// About how many runs it takes to find a failure again, and confirm it.
const CONFIRMATION_RUNS: usize = 3;
const USEFUL_JOBS_MAX: usize = 8;

pub struct Options<'a> {
    /// The command and its cluster.
    pub plan: meridian_harness::Plan,
    /// No run begins after this time.
    pub budget: Duration,
    /// The time that the first run spends compiling does not count.
    pub budget_excludes_build: bool,
    /// The default kinds if empty.
    pub only: Vec<Kind>,
    /// How many runs go on in parallel.
    pub jobs: usize,
    /// A line of `sh` that runs before each run.
    pub before_each: Option<OsString>,
    pub baseline: &'a Baseline,
    /// Where the files of findings go, if not to the default.
    pub directory: Option<PathBuf>,
    /// Go on from the progress that an unfinished hunt has saved there.
    pub continues: bool,
    /// The options and files that must be unchanged for that, beside the project's code.
    pub settings: String,
    pub inputs: Vec<PathBuf>,
    /// The command line that runs a scenario file.
    pub again: &'a dyn Fn(&Path) -> String,
    pub on_event: &'a dyn Fn(Event<'_>),
}

pub enum Event<'a> {
    FaultFreeRun {
        tests: usize,
        requests: usize,
        took: Duration,
    },
    Planned {
        faults: usize,
        /// With the given number of jobs. Failures and combined faults add to it.
        time: Duration,
        /// More jobs than that, if the runs will mostly wait.
        useful_jobs: Option<usize>,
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
    fault_free: Run,
    skip_waits: SkipWaits,
    budget: Duration,
    suite: Suite,
    jobs: usize,
    files: RefCell<FindingFiles>,
    progress: RefCell<Progress>,
}

/// What the runs change. It is never borrowed across an await.
#[derive(Clone, Serialize, Deserialize)]
struct Progress {
    plan: Plan,
    findings: Vec<Finding>,
    #[serde(skip)]
    unconfirmed: Vec<Unconfirmed>,
    notes: Vec<String>,
    runs: usize,
    /// What each test that has passed a control run changed in it.
    #[serde(skip)]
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
    if runner.shares_state() {
        (options.on_event)(Event::Note(
            "runs go one at a time, and Terraform's local state is restored after each: resources that \
             other providers create in a run will remain, but be in no state",
        ));
    }
    search(options, &runner).await
}

async fn search(options: &Options<'_>, executor: &dyn RunExecutor) -> anyhow::Result<Report> {
    let time_limit = FAULT_FREE_TIME_LIMIT.max(options.budget);
    let fault_free_run::FaultFreeRun {
        run: fault_free,
        skip_waits,
        note,
        build_time,
    } = fault_free_run::run(executor, options.plan.app.skip_waits, time_limit).await?;
    check_fault_free(&fault_free, options)?;
    (options.on_event)(Event::FaultFreeRun {
        tests: fault_free.trace.tests.len(),
        requests: fault_free.trace.requests.len(),
        took: fault_free.took,
    });
    let suite = Suite::of(&fault_free.trace);
    let progress = RefCell::new(Progress {
        plan: Plan::new(Kind::selected(&options.only), &suite, &fault_free.trace),
        findings: Vec::new(),
        unconfirmed: Vec::new(),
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
        fault_free,
        skip_waits,
        budget: options.budget + build_time * options.budget_excludes_build.into(),
        suite,
        jobs: if executor.shares_state() {
            1
        } else {
            options.jobs
        },
        files: RefCell::new(FindingFiles {
            directory: options.directory.clone(),
        }),
        progress,
    };
    let fingerprint = search.fingerprint();
    let is_continued = options.continues && search.restore(&fingerprint);
    note.into_iter().for_each(|it| search.note(it));
    let failing_tests = search.leave_out_failing_tests();
    let unsupported = &search.fault_free.trace.unsupported_runners;
    if let Some(variable) = search
        .fault_free
        .lost_plugin
        .filter(|_| unsupported.is_empty() && search.fault_free.trace.missing.is_empty())
    {
        search.note(format!(
            "the plugin did not load, so tests and lines are unknown: the command must keep ${variable}, not replace it, and must not bundle the SDK"
        ));
    }
    for runner in unsupported {
        search.note(format!(
            "{runner} has no plugin, so the whole command counts as one test"
        ));
    }
    search.show_plan();
    if !is_continued {
        search.report_fault_free_harm()?;
    }
    let searched = async {
        search.run_plan().await?;
        search.find_cached_errors().await
    };
    let searched = searched.await;
    if let Err(error) = search.save(fingerprint) {
        search.note(format!("this hunt cannot be continued: {error:#}"));
    }
    searched?;
    let needed_budget = search.needed_budget();
    let mut progress = search.progress.into_inner();
    for candidate in &mut progress.plan.candidates {
        if candidate.state == State::Waiting {
            candidate.state = State::NotTried(OUT_OF_TIME);
        }
    }
    progress.findings.sort_by_key(Finding::harm_rank);
    crate::finding::copy_files_to_aliases(&progress.findings)?;
    Ok(Report {
        failing_tests,
        setup_gaps: crate::gaps::of_fault_free_run(
            &search.fault_free,
            &search.suite,
            &progress.plan.kinds,
        ),
        fault_free_failed: search.fault_free.failure_of(&None).is_some(),
        has_lost_plugin: search.fault_free.lost_plugin.is_some(),
        has_untested_cache: search
            .fault_free
            .trace
            .requests
            .iter()
            .any(|it| why_cache_is_untested(it).is_some()),
        unsupported_runners: unsupported.clone(),
        needed_budget,
        unconfirmed: progress.unconfirmed,
        findings: progress.findings,
        notes: progress.notes,
        runs: progress.runs,
        took: executor.elapsed(),
        fault_free_took: search.fault_free.took,
        tests: search.fault_free.trace.tests.len(),
        is_restricted: !options.only.is_empty(),
        plan: progress.plan,
    })
}

fn check_fault_free(fault_free: &Run, options: &Options<'_>) -> anyhow::Result<()> {
    for warning in &fault_free.setup_warnings {
        (options.on_event)(Event::Warning(warning));
    }
    let mut callers = fault_free.trace.requests.iter().map(|it| &it.scope.test);
    if fault_free.failed_tests().next().is_some()
        && fault_free.exit != Some(Exit::TimedOut)
        && callers.any(|it| fault_free.has_passed(it))
    {
        return Ok(());
    }
    let error = match fault_free.exit.and_then(|it| it.failure()) {
        Some(why) => format!(
            "the command {why} without any fault:\n{}",
            last_lines(&fault_free.output, 15)
        ),
        None if fault_free.no_calls_causes.is_empty() => return Ok(()),
        None => "the command made no KMS call".to_owned(),
    };
    Err(
        match (
            &fault_free.missing_keys,
            fault_free.no_calls_causes.as_slice(),
        ) {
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
            if self.options.only.is_empty() {
                self.progress.borrow_mut().plan.merge_errors();
            }
            self.show_progress();
            while running.len() < self.jobs && !self.time_left().is_zero() {
                let time = match self.progress.borrow().runs {
                    1 => FIRST_RUN_TIME,
                    _ => RUN_TIME.max(self.fault_free.took).min(self.time_left()),
                };
                let time = time / u32::try_from(self.jobs).unwrap_or(1);
                let trials = next_run(
                    &mut self.progress.borrow_mut().plan.candidates,
                    &Costs::new(&self.fault_free),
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

    /// The time for the waiting candidates, and how many jobs would keep one core busy.
    fn estimate(&self, candidates: &[Candidate]) -> (Duration, usize) {
        let estimate = Costs::new(&self.fault_free).estimate(candidates);
        let (work, jobs) = (estimate.time - estimate.waiting, self.jobs as f64);
        let cores = std::thread::available_parallelism().map_or(1, usize::from) as f64;
        let time = estimate.time.div_f64(jobs).max(work.div_f64(cores));
        (time, estimate.time.div_duration_f64(work) as usize)
    }

    /// For continuing the hunt. Nothing if it is finished.
    fn needed_budget(&self) -> Option<Duration> {
        let mut remaining = Vec::new();
        for candidate in self
            .progress
            .borrow()
            .plan
            .candidates
            .iter()
            .filter(|it| continuation::is_unfinished(it.state))
        {
            let runs = if candidate.state == State::Waiting {
                1
            } else {
                CONFIRMATION_RUNS
            };
            remaining.extend(vec![
                Candidate {
                    state: State::Waiting,
                    ..candidate.clone()
                };
                runs
            ]);
        }
        let fault_free =
            self.fault_free.took * 2 + Duration::from_millis(self.fault_free.time.skipped_ms);
        (!remaining.is_empty()).then(|| fault_free + self.estimate(&remaining).0 * BUDGET_FACTOR)
    }

    fn show_plan(&self) {
        let candidates = &self.progress.borrow().plan.candidates;
        let (time, jobs) = self.estimate(candidates);
        (self.options.on_event)(Event::Planned {
            faults: candidates
                .iter()
                .filter(|it| it.state == State::Waiting)
                .count(),
            time,
            useful_jobs: Some(jobs.min(USEFUL_JOBS_MAX))
                .filter(|it| *it > self.jobs && !self.executor.shares_state()),
        });
    }

    fn time_left(&self) -> Duration {
        self.budget.saturating_sub(self.executor.elapsed())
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
        let run = self.run_tests(&[test], faults, self.skip_waits).await?;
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
        skip_waits: SkipWaits,
    ) -> anyhow::Result<Option<Run>> {
        if self.time_left().is_zero() {
            return Ok(None);
        }
        let (selection, fault_free) = (self.selection(tests), &self.fault_free);
        let times = fault_free.trace.tests.values().map(|it| it.duration);
        let longest = Costs::new(fault_free).start + times.max().unwrap_or_default();
        let delay = faults.iter().map(longest_delay).max().unwrap_or_default();
        let is_on_streams =
            !faults.is_empty() && faults.iter().all(|it| it.operation == WATCH_KEY_SET);
        let margin = if is_on_streams {
            STREAM_MARGIN
        } else {
            TIME_LIMIT_MARGIN
        };
        let stall_limit = longest * TIME_LIMIT_FACTOR + margin + delay;
        let injected: Duration = faults
            .iter()
            .map(|it| longest_delay(it) + BACKOFF_TIME)
            .sum();
        let time_limit = fault_free.took * TIME_LIMIT_FACTOR + TIME_LIMIT_MARGIN + injected;
        let overtime = self
            .time_left()
            .saturating_add(fault_free.took * 2 + TIME_LIMIT_MARGIN);
        self.progress.borrow_mut().runs += 1;
        let run = self.executor.run(RunRequest {
            tests: selection,
            faults,
            time_limit: time_limit.min(overtime),
            stall_limit: Some(stall_limit),
            skip_waits,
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
        let candidates = &self.progress.borrow().plan.candidates;
        let candidate = &candidates[trial.0[0].candidate];
        let fault_kinds = trial
            .0
            .iter()
            .flat_map(|it| &candidates[it.candidate].fault_kinds);
        let evidence = Evidence {
            fault_kinds: fault_kinds.copied().collect(),
            kind: candidate.kind,
            is_rare: candidate.is_rare,
            suite: &self.suite,
            fault_free: &self.fault_free,
            run,
            faults,
            offset,
        };
        #[cfg(debug_assertions)]
        crate::recorded::record(&evidence);
        evidence
    }

    /// Runs trials together, and settles each.
    async fn try_all(&self, trials: Vec<Trial>, earlier: Vec<OpenRun>) -> anyhow::Result<()> {
        let tests: Vec<&TestId> = trials.iter().map(Trial::test).collect();
        let Some(run) = self
            .run_tests(
                &tests,
                trials.iter().flat_map(Trial::faults).collect(),
                self.skip_waits,
            )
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
                verdict if tests.iter().filter(|it| **it == trial.test()).count() > 1 => {
                    self.settle_shared(trial, &evidence, &verdict)
                }
                Verdict::Problem(problem) => {
                    self.note_tested_races(trial, &evidence);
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
        // Of equal ones, a finding names the fault that was planned first, which is the plainer one.
        suspects.sort_by_key(|(trial, it)| {
            (
                std::cmp::Reverse((it.severity, it.is_direct)),
                trial.0[0].candidate,
            )
        });
        for (trial, problem) in suspects {
            // Which fault a finding names must not depend on which parallel run is faster.
            for other in earlier
                .iter()
                .filter(|it| !self.is_known(&problem) && self.has_same_site(it, trial))
            {
                let _ = other.settled.clone().await;
            }
            self.verify(trial, problem.clone(), &run, was_alone).await?;
            self.record_if_unconfirmed(trial, &problem);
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
        let notes = &mut self.progress.borrow_mut().notes;
        if !notes.contains(&text) {
            (self.options.on_event)(Event::Note(&text));
            notes.push(text);
        }
    }
}

fn longest_delay(fault: &TestFault) -> Duration {
    match fault.effect {
        TestEffect::Hang => HANG_TIME,
        _ => delay_of(fault),
    }
}
