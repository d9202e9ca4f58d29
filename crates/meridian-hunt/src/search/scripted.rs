//! An executor for tests. It replays a trace in virtual time, and a script says how the application
//! reacts to faults.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::task::Poll;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use meridian_harness::app::Exit;
use meridian_harness::trace::{
    AttemptEnd, Category, Returned, TestFailure, TestOutcome, TestRecord, Trace, TracedRequest,
};
use meridian_harness::write_effect::{ItemChange, WriteEffect};
use meridian_harness::{SkipWaits, Target};
use meridian_scenario::planned_fault::SDK_ATTEMPTS;
use meridian_scenario::test_fault::Item;
use meridian_scenario::{TestEffect, TestFault};

use super::{Options, search};
use crate::baseline::Baseline;
use crate::fixture::{region, trace};
use crate::kind::Kind;
use crate::report::Report;
use crate::runner::{Run, RunExecutor, RunRequest};

#[derive(Clone, Copy, PartialEq)]
pub enum Reaction {
    /// It sends a refused request to another region, and the test passes.
    Handles,
    /// It ignores the error, and the test passes.
    Swallows,
    /// The SDK retries until the fault has ended.
    Outlasts,
    /// The request's error reaches the test.
    Raises,
    /// The last error that was injected into any test reaches this one.
    RaisesCached,
    /// An assertion fails on this value.
    Returns(Returned),
    /// It sleeps until the fault has ended.
    Sleeps,
    /// It repeats a refused request in the same region, with success.
    Retries,
    /// It lists keys until the run is stopped.
    Polls,
    /// It sends its requests only if another test has run before it.
    NeedsEarlierTest,
    /// It keeps the response for ever.
    HitsCache,
    SkipsTest,
    /// The test passes, and the runner fails.
    FailsRunner,
}

/// One test in one run.
pub struct Situation<'a> {
    pub test: &'a str,
    pub faults: Vec<&'a TestFault>,
    /// The fault-free run has the number 1.
    pub run: u64,
    pub has_skipped_time: bool,
}

pub struct Scripted<'a> {
    pub fault_free: Trace,
    pub script: &'a dyn Fn(&Situation<'_>) -> Reaction,
    pub lost_plugin: Option<&'static str>,
    pub baseline: Baseline,
    pub continues: bool,
    pub source_hash: u64,
    /// By each run with faults that may skip time.
    pub skipped_ms: u64,
    directory: tempfile::TempDir,
    /// Each run takes one second.
    runs: Cell<u64>,
}

impl<'a> Scripted<'a> {
    pub fn new(fault_free: &str, script: &'a dyn Fn(&Situation<'_>) -> Reaction) -> Scripted<'a> {
        Scripted {
            fault_free: trace(fault_free),
            script,
            lost_plugin: None,
            baseline: Baseline::default(),
            continues: false,
            source_hash: 0,
            skipped_ms: 0,
            directory: tempfile::tempdir().expect("a directory"),
            runs: Cell::new(0),
        }
    }

    pub fn hunt(&self, only: &[Kind]) -> Report {
        self.hunt_within(only, 10_000, 1)
    }

    pub fn hunt_within(&self, only: &[Kind], runs: u64, jobs: usize) -> Report {
        self.runs.set(0);
        let mut plan = meridian_harness::Plan::for_command(&[], Target::New(Box::default()));
        plan.app.skip_waits = SkipWaits::WithPlugin;
        let options = Options {
            plan,
            continues: self.continues,
            settings: String::new(),
            inputs: Vec::new(),
            budget: Duration::from_secs(runs),
            budget_excludes_build: false,
            only: only.to_vec(),
            jobs,
            before_each: None,
            baseline: &self.baseline,
            directory: Some(self.directory.path().to_owned()),
            again: &|_| String::new(),
            on_event: &|_| {},
        };
        futures::executor::block_on(search(&options, self)).expect("the hunt runs")
    }

    /// Adds the test to the trace, and returns its reaction.
    fn run_test(&self, test: &str, faults: &[TestFault], run: &mut Run) -> Reaction {
        let trace = &mut run.trace;
        let own = || {
            faults
                .iter()
                .enumerate()
                .filter(|it| it.1.test.as_deref() == Some(test))
        };
        let situation = Situation {
            test,
            faults: own().map(|it| it.1).collect(),
            run: self.runs.get(),
            has_skipped_time: run.time.skipped_ms > 0,
        };
        let reaction = (self.script)(&situation);
        let requests = self.fault_free.requests.iter().rev();
        let mut pending: Vec<_> = requests
            .filter(|it| it.scope.test.as_deref() == Some(test))
            .cloned()
            .collect();
        if reaction == Reaction::NeedsEarlierTest && trace.tests.is_empty() {
            pending.clear();
        }
        let (mut active, mut error) = (Vec::new(), String::new());
        while let Some(mut request) = pending.pop() {
            let earlier = |fault| {
                trace
                    .requests
                    .iter()
                    .filter(|it| it.is_counted_by(fault))
                    .count()
            };
            let due = own().find(|(_, it)| request.is_counted_by(it) && earlier(it) + 1 == it.call);
            if let Some((index, fault)) = due {
                trace.triggers[index] = Some(trace.requests.len());
                active.extend((reaction != Reaction::Sleeps).then_some(index));
                let is_last = own().all(|it| trace.triggers[it.0].is_some());
                let reaction = if is_last || reaction == Reaction::Retries {
                    reaction
                } else {
                    Reaction::Handles
                };
                if let Some(code) = apply(fault, reaction, &mut request, &mut pending) {
                    error = code;
                }
            }
            request.faults.clone_from(&active);
            let mut races = self.fault_free.requests.iter().flat_map(|it| &it.races);
            request.missed = races
                .find(|it| !active.is_empty() && it.request == request.index)
                .cloned();
            request.index = trace.requests.len();
            trace.requests.push(request);
        }
        let failed = |message: &str, category, returned| {
            let (message, details) = (message.to_owned(), message.to_owned());
            let (category, returned) = (Some(category), Some(returned));
            TestOutcome::Failed(TestFailure {
                message,
                details,
                category,
                returned,
                ..TestFailure::default()
            })
        };
        let injected = trace.requests.iter().rfind(|it| it.end().is_injected());
        let (reaction, error) = match (reaction, injected.and_then(|it| it.end().code())) {
            (Reaction::RaisesCached, Some(code)) => (Reaction::Raises, code.to_owned()),
            _ => (reaction, error),
        };
        let outcome = Some(match reaction {
            Reaction::Raises => failed(
                &format!("ClientError: {error}"),
                Category::Error,
                Returned::Raised,
            ),
            Reaction::Returns(value) => failed("AssertionError", Category::Assertion, value),
            Reaction::SkipsTest => TestOutcome::Skipped,
            _ => TestOutcome::Passed,
        });
        trace.tests.insert(
            test.to_owned(),
            TestRecord {
                outcome: outcome.filter(|_| reaction != Reaction::Polls),
                ..self.fault_free.tests[test].clone()
            },
        );
        reaction
    }
}

/// Changes the request at which a fault begins, and those after it. Returns the error that it gets.
fn apply(
    fault: &TestFault,
    reaction: Reaction,
    request: &mut TracedRequest,
    pending: &mut Vec<TracedRequest>,
) -> Option<String> {
    let end = match &fault.effect {
        TestEffect::Hide(hide) if hide.from.is_some() => {
            let mut later = pending.iter_mut().rev();
            let stale = later.find(|it| Some(&it.operation) == hide.from.as_ref())?;
            if matches!(reaction, Reaction::Raises | Reaction::Swallows) {
                stale.attempts[0].end = AttemptEnd::Failed("NotFoundException".into());
                stale.effect = WriteEffect::default();
            }
            return stale.end().code().map(str::to_owned);
        }
        TestEffect::Refuse { code, .. } | TestEffect::Outage { code, .. } => {
            AttemptEnd::Refused(code.clone())
        }
        TestEffect::Disconnect | TestEffect::Silence | TestEffect::BreakStream { .. } => {
            AttemptEnd::Refused("ConnectionReset".into())
        }
        TestEffect::Delay(_) if reaction == Reaction::Swallows => {
            request.attempts[0].end = AttemptEnd::NoResponse;
            return None;
        }
        TestEffect::Idle(_) if reaction == Reaction::HitsCache => {
            request.effect.items.push(ItemChange {
                item: Item::StaleCacheHits,
                name: String::new(),
                is_added: true,
            });
            return None;
        }
        _ if reaction != Reaction::Raises => return None,
        TestEffect::OtherClient { .. } => AttemptEnd::Failed("DisabledException".into()),
        _ => AttemptEnd::Failed("KMSInvalidStateException".into()),
    };
    match reaction {
        Reaction::Outlasts => {
            request.attempts.resize(20, request.attempts[0].clone());
            return None;
        }
        Reaction::Handles if matches!(fault.effect, TestEffect::Refuse { attempts, .. } if attempts < SDK_ATTEMPTS) =>
        {
            return None;
        }
        Reaction::Handles => pending.push(TracedRequest {
            region: region("eu"),
            ..request.clone()
        }),
        Reaction::Retries => pending.push(request.clone()),
        Reaction::Polls => {
            *pending = vec![TracedRequest {
                operation: "ListKeys".into(),
                ..request.clone()
            }]
        }
        Reaction::Raises | Reaction::Returns(_) => pending.clear(),
        _ => {}
    }
    (request.attempts[0].end, request.effect) = (end, WriteEffect::default());
    request.end().code().map(str::to_owned)
}

impl RunExecutor for Scripted<'_> {
    fn run(&self, request: RunRequest) -> LocalBoxFuture<'_, anyhow::Result<Run>> {
        self.runs.set(self.runs.get() + 1);
        let mut run = Run {
            lost_plugin: self.lost_plugin,
            ..Run::default()
        };
        run.trace.triggers = vec![None; request.faults.len()];
        if request.skip_waits != SkipWaits::Never && !request.faults.is_empty() {
            run.time.skipped_ms = self.skipped_ms;
        }
        let mut has_failed = false;
        for test in self
            .fault_free
            .tests
            .keys()
            .filter(|it| request.tests.is_empty() || request.tests.contains(it))
        {
            has_failed |= self.run_test(test, &request.faults, &mut run) == Reaction::FailsRunner;
        }
        has_failed |= run.failed_tests().next().is_some();
        run.exit = Some(Exit::Status(ExitStatus::from_raw(
            i32::from(has_failed) << 8,
        )));
        if run.trace.tests.values().any(|it| it.outcome.is_none()) {
            run.exit = Some(Exit::TimedOut);
        }
        // Parallel runs overtake one with an outage.
        let mut is_slow = request
            .faults
            .iter()
            .any(|it| matches!(it.effect, TestEffect::Outage { .. }));
        let finished = futures::future::poll_fn(move |context| {
            context.waker().wake_by_ref();
            if std::mem::take(&mut is_slow) {
                Poll::Pending
            } else {
                Poll::Ready(())
            }
        });
        finished.map(|()| Ok(run)).boxed_local()
    }

    fn source_hashes(&self, _: &Trace, _: &[PathBuf]) -> BTreeMap<String, u64> {
        [("app".to_owned(), self.source_hash)].into()
    }

    fn elapsed(&self) -> Duration {
        Duration::from_secs(self.runs.get())
    }
}
