//! The result of a run. Terminal, JSON, JUnit, Markdown and the report only display it.

use std::collections::BTreeSet;

use anyhow::Context;
use meridian_analysis::service::ServiceResult;
use meridian_analysis::{Application, Case, Gaps};
use meridian_judge::{History, Verdict};
use meridian_scenario::ScenarioResult;
use serde::Serialize;

use crate::app::Exit;
use crate::fault_results::FaultResult;
use crate::histories::Histories;
use crate::run_time::RunTime;
use crate::service::ServiceRun;
use crate::trace::Trace;
use crate::traffic::Traffic;

/// The verdict on the application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    Survived,
    /// The command failed or timed out.
    Failed,
    Interrupted,
    /// The command succeeded without a KMS call, so nothing was tested.
    NoCalls,
    /// The command succeeded, and a limit or a step of the scenario was not met.
    ExpectationNotMet,
}

pub struct RunResult {
    /// The steps and the guarantees, as a simulated run reports them too.
    pub outcome: ScenarioResult,
    /// How the application ended, if there was one.
    pub exit: Option<Exit>,
    /// The last lines that the application printed, with `AppOptions::capture_output`.
    pub output: Option<String>,
    pub application: Application,
    pub service: Option<ServiceRun>,
    /// A case for each limit.
    pub limits: Vec<Case>,
    /// A case for each step of the scenario that expects something, and for each kind of fault that
    /// a test injected into a cluster that it did not use.
    pub steps: Vec<Case>,
    pub faults: Vec<FaultResult>,
    pub gaps: Gaps,
    pub time: RunTime,
    /// The scenario's keys with their IDs.
    pub keys: Vec<(String, String)>,
    /// Empty unless the run had plugins.
    pub trace: Trace,
    pub(crate) traffic: Traffic,
    /// The ID and the aliases of every key that existed.
    pub(crate) key_names: BTreeSet<String>,
    pub(crate) no_calls_causes: Vec<String>,
    /// About launchers, flags and requests that reached no region.
    pub setup_warnings: Vec<String>,
    pub(crate) interrupted: bool,
    pub(crate) allow_no_calls: bool,
    pub(crate) histories: Option<Histories>,
}

impl RunResult {
    pub fn status(&self) -> Status {
        if self.interrupted {
            Status::Interrupted
        } else if self.command_failure().is_some() {
            Status::Failed
        } else if self.lacks_calls() {
            Status::NoCalls
        } else if self.expectations().any(|it| it.failure.is_some()) {
            Status::ExpectationNotMet
        } else {
            Status::Survived
        }
    }

    /// The exit code of `meridian test`.
    pub fn exit_code(&self) -> u8 {
        match (self.status(), &self.outcome.violation) {
            (Status::Interrupted, _) => Exit::Interrupted.code(),
            (Status::Failed, _) => self.exit.map_or(1, Exit::code),
            (Status::NoCalls, _) => 2,
            (_, Some(_)) => 3,
            (Status::ExpectationNotMet, None) => 4,
            (Status::Survived, None) => 0,
        }
    }

    /// Why the application did not survive, as a predicate; nothing if it did.
    pub fn failure(&self) -> Option<String> {
        let first = |cases: &[Case], what: &str| {
            let failed = cases.iter().find(|it| it.failure.is_some());
            failed.map(|it| format!("{what} {}", it.name))
        };
        match self.status() {
            Status::Survived => None,
            Status::Interrupted => Exit::Interrupted.failure(),
            Status::Failed => self.command_failure(),
            Status::NoCalls => Some("made no KMS call".into()),
            Status::ExpectationNotMet => {
                first(&self.limits, "missed the limit").or_else(|| first(&self.steps, "failed at"))
            }
        }
    }

    pub fn command_failure(&self) -> Option<String> {
        self.service_result()
            .map_or(self.exit?.failure(), |it| it.failure.clone())
    }

    pub fn service_result(&self) -> Option<&ServiceResult> {
        self.service.as_ref().map(|it| &it.result)
    }

    /// What was seen instead, if the application made no call and had to.
    pub fn no_calls_causes(&self) -> &[String] {
        &self.no_calls_causes
    }

    /// The gaps, and then the warnings about the setup.
    pub fn warnings(&self) -> impl Iterator<Item = &str> {
        self.gaps
            .warnings()
            .chain(self.setup_warnings.iter().map(String::as_str))
    }

    /// A run of the same command with far fewer requests has probably not run all its tests.
    pub fn compare_with(&mut self, name: &str, first: &RunResult) {
        // How often an application polls depends on the profile.
        let count = |run: &RunResult, with_polls: bool| -> usize {
            let is_poll = |name: &str| {
                ["DescribeKey", "GetKeyRotationStatus", "ListKeyRotations"].contains(&name)
            };
            run.application
                .operations
                .iter()
                .filter(|it| with_polls || !is_poll(it.operation))
                .map(|it| it.answered)
                .sum()
        };
        let with_polls = count(first, false) == 0;
        let has_far_fewer =
            (1..=count(first, with_polls)).contains(&(count(self, with_polls) * 2).max(1));
        if has_far_fewer && self.service.is_none() && self.status() == Status::Survived {
            let (own, theirs) = (self.application.requests, first.application.requests);
            self.gaps.add(
                format!("the number of requests fell from {theirs} under {name} to {own}, so some tests may not have run"),
                "turn off any cache of test results, and reset what the first run leaves behind",
            );
        }
    }

    /// In a run with plugins: the variable that should have loaded one, if none has reported.
    pub fn lost_plugin(&self) -> Option<&'static str> {
        let mut requests = self.trace.requests.iter();
        let has_reported = !self.trace.tests.is_empty() || requests.any(|it| it.client.has_plugin);
        self.traffic.plugin_variable.filter(|_| !has_reported)
    }

    /// The limits, then the steps.
    pub fn expectations(&self) -> impl Iterator<Item = &Case> {
        self.limits.iter().chain(&self.steps)
    }

    /// The cases of a report: the command under this name, then the expectations.
    pub fn cases(&self, command: &str) -> Vec<Case> {
        let failure = match self.status() {
            Status::Survived | Status::ExpectationNotMet => None,
            Status::Failed | Status::Interrupted | Status::NoCalls => self.failure(),
        };
        let name = command.to_owned();
        let command = std::iter::once(Case { name, failure });
        command.chain(self.expectations().cloned()).collect()
    }

    /// What the judge says about Meridian's own guarantees.
    pub fn verdict(&self) -> Verdict {
        Verdict {
            violation: self.outcome.violation.clone(),
            checked: self.outcome.checked.clone(),
            timings: self.outcome.timings.clone(),
        }
    }

    /// Reads the histories of all clusters of the run as one.
    ///
    /// # Errors
    /// The run did not start its cluster, or a file cannot be read.
    pub fn history(&self) -> anyhow::Result<History> {
        let histories = self.histories.as_ref();
        histories.context("the run recorded no history")?.read()
    }

    pub(crate) fn lacks_calls(&self) -> bool {
        let has_none = match &self.service {
            Some(service) => service.observations.requests.is_empty(),
            None => {
                self.application.requests + self.application.streams() == 0
                    && self.histories.is_some()
            }
        };
        self.exit.is_some() && has_none && !self.allow_no_calls
    }
}

/// A case for each step that expects something.
pub fn step_cases(outcome: &ScenarioResult) -> Vec<Case> {
    let judged = outcome.steps.iter().filter(|step| step.met.is_some());
    let steps = judged.map(|step| Case {
        name: format!("step {}", step.step),
        failure: (step.met == Some(false)).then(|| step.failure_with_cause()),
    });
    steps.collect()
}
