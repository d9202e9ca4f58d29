//! Runs the command once, with some faults and some of its tests.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use futures::future::LocalBoxFuture;
use meridian_analysis::{Gaps, WaitSummary};
use meridian_harness::app::launchers::{Launchers, TerraformSnapshot};
use meridian_harness::app::{Exit, Output, run_shell};
use meridian_harness::limits::missing_material;
use meridian_harness::trace::{TestFailure, TestOutcome, Trace};
use meridian_harness::{Control, Interrupted, Plan, Plugins, RunTime, SkipWaits, Status, advice};
use meridian_kms::KeyRef;
use meridian_scenario::TestFault;

use crate::suite::TestId;

/// How many lines at the end of a command's output stand for its error.
pub const ERROR_LINES: usize = 60;

/// How much of the end of a command's output is kept.
const OUTPUT_BYTES_MAX: u64 = 4 << 20;

/// One run of the command.
pub struct RunRequest {
    /// All tests if empty.
    pub tests: Vec<String>,
    pub faults: Vec<TestFault>,
    pub time_limit: Duration,
    pub stall_limit: Option<Duration>,
    pub skip_waits: SkipWaits,
}

/// All that the search needs of processes and of the clock.
pub trait RunExecutor {
    /// # Errors
    /// Something cannot be started, the run is interrupted, or Meridian broke a guarantee.
    fn run(&self, request: RunRequest) -> LocalBoxFuture<'_, anyhow::Result<Run>>;

    /// The time since the hunt began.
    fn elapsed(&self) -> Duration;

    /// The project's files by their names.
    fn source_hashes(&self, fault_free: &Trace, inputs: &[PathBuf]) -> BTreeMap<String, u64>;

    /// Whether all runs use one Terraform state, so that they cannot be parallel.
    fn shares_state(&self) -> bool {
        false
    }
}

pub struct Runner<'a> {
    began: Instant,
    plan: Plan,
    control: &'a Control,
    before_each: Option<&'a OsStr>,
    terraform: Option<TerraformSnapshot>,
}

/// A finished run.
#[derive(Default)]
pub struct Run {
    pub trace: Trace,
    pub keys_left: usize,
    /// The keys whose replicas cannot decrypt some ciphertexts at the end, and that in words.
    pub missing_material: Option<(BTreeSet<KeyRef>, String)>,
    pub exit: Option<Exit>,
    /// The end of what the command wrote.
    pub output: String,
    pub took: Duration,
    pub time: RunTime,
    /// The likely causes, if it made no call.
    pub no_calls_causes: Vec<String>,
    pub gaps: Gaps,
    pub setup_warnings: Vec<String>,
    pub missing_keys: Option<String>,
    /// The variable that should have loaded a plugin.
    pub lost_plugin: Option<&'static str>,
    pub waits: Vec<WaitSummary>,
}

impl RunExecutor for Runner<'_> {
    fn run(&self, request: RunRequest) -> LocalBoxFuture<'_, anyhow::Result<Run>> {
        Box::pin(self.run_command(request))
    }

    fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    fn source_hashes(&self, fault_free: &Trace, inputs: &[PathBuf]) -> BTreeMap<String, u64> {
        crate::source_hashes::source_hashes(fault_free, inputs)
    }

    fn shares_state(&self) -> bool {
        self.terraform.is_some()
    }
}

impl<'a> Runner<'a> {
    pub async fn new(
        plan: &Plan,
        control: &'a Control,
        before_each: Option<&'a OsStr>,
    ) -> anyhow::Result<Runner<'a>> {
        let mut plan = plan.clone();
        plan.app.plugins = Some(Arc::new(Plugins::install(plan.command()).await?));
        plan.app.finds_races = true;
        // An earlier state would lose track of what the runs create in a real account.
        let terraform = match plan.app.real_aws {
            true => None,
            false => Launchers::of(plan.command())
                .terraform_states()
                .snapshot()?,
        };
        Ok(Runner {
            terraform,
            began: Instant::now(),
            plan,
            control,
            before_each,
        })
    }

    async fn run_command(&self, request: RunRequest) -> anyhow::Result<Run> {
        let RunRequest {
            tests,
            faults,
            time_limit,
            stall_limit,
            skip_waits,
        } = request;
        let began = Instant::now();
        let file = tempfile::NamedTempFile::new().context("creating a temporary file")?;
        let output = Output::File(file.path().to_owned());
        let read_output = || read_end(file.path()).context("reading the command's output");
        self.terraform
            .iter()
            .try_for_each(TerraformSnapshot::restore)?;
        if let Some(line) = self.before_each {
            match run_shell(line, &output, &self.control.interrupt).await? {
                Exit::Interrupted => return Err(Interrupted.into()),
                exit => {
                    if let Some(why) = exit.failure() {
                        bail!("--before-each {why}:\n{}", last_lines(&read_output()?, 15));
                    }
                }
            }
        }
        let mut plan = self.plan.clone();
        plan.set_time_limit(time_limit);
        (plan.scenario.tests, plan.scenario.test_faults) = (tests, faults);
        (plan.app.output, plan.app.stall_limit) = (output, stall_limit);
        plan.app.skip_waits = skip_waits;
        let result = meridian_harness::run(&plan, self.control).await?;
        if result.status() == Status::Interrupted {
            return Err(Interrupted.into());
        }
        if let Some(broken) = &result.outcome.violation {
            let why = format!(
                "Meridian violated its guarantee `{}`: {}",
                broken.promise, broken.what
            );
            return Err(advice(why, "this is a bug in Meridian: please report it"));
        }
        Ok(Run {
            no_calls_causes: result.no_calls_causes().to_vec(),
            lost_plugin: result.lost_plugin(),
            waits: result.application.waits.clone(),
            missing_keys: result.missing_keys_text(),
            gaps: result.gaps,
            setup_warnings: result.setup_warnings,
            exit: result.exit,
            output: read_output()?,
            took: began.elapsed(),
            time: result.time,
            trace: result.trace,
            keys_left: result.application.keys_left,
            missing_material: missing_material(&result.application)
                .map(|(risk, words)| (risk.keys.clone(), words)),
        })
    }
}

impl Run {
    pub fn has_run(&self, test: &TestId) -> bool {
        test.as_ref()
            .is_none_or(|it| self.trace.tests.contains_key(it))
    }

    pub fn failed_tests(&self) -> impl Iterator<Item = &String> {
        let tests = self.trace.tests.iter();
        tests
            .filter(|it| matches!(it.1.outcome, Some(TestOutcome::Failed(_))))
            .map(|it| it.0)
    }

    /// Whether the command failed although each of its tests ended well.
    pub fn failed_outside_tests(&self) -> bool {
        self.exit
            .is_some_and(|it| it != Exit::TimedOut && it.failure().is_some())
            && self.failed_tests().next().is_none()
            && self.trace.tests.values().all(|it| it.outcome.is_some())
    }

    /// How a test failed. One that has not ended failed with the command, as do all if nothing else
    /// explains its exit code.
    pub fn failure_of(&self, test: &TestId) -> Option<TestFailure> {
        let record = test.as_ref().map(|it| self.trace.tests.get(it));
        match record.map(|it| it.map(|it| &it.outcome)) {
            Some(Some(Some(TestOutcome::Failed(failure)))) => Some(TestFailure {
                message: without_colours(&failure.message),
                ..failure.clone()
            }),
            Some(Some(Some(_))) if self.failed_outside_tests() => self.command_failure(),
            Some(None | Some(Some(_))) => None,
            None | Some(Some(None)) => self.command_failure(),
        }
    }

    /// Whether the run was stopped before a test, or the whole command, had ended.
    pub fn was_stopped_in(&self, test: &TestId) -> bool {
        let record = test.as_ref().and_then(|it| self.trace.tests.get(it));
        self.exit == Some(Exit::TimedOut) && record.is_none_or(|it| it.outcome.is_none())
    }

    pub fn has_passed(&self, test: &TestId) -> bool {
        self.has_run(test) && self.failure_of(test).is_none()
    }

    fn command_failure(&self) -> Option<TestFailure> {
        let why = format!("the command {}", self.exit?.failure()?);
        let details = last_lines(&self.output, ERROR_LINES);
        let said = crate::error_line::error_line(&details);
        Some(TestFailure {
            message: match said.filter(|_| self.exit != Some(Exit::TimedOut)) {
                Some(said) => format!("{} ({why})", said.trim()),
                None => why,
            },
            details,
            ..TestFailure::default()
        })
    }
}

pub fn last_lines(output: &str, count: usize) -> String {
    let mut lines: Vec<&str> = output.lines().rev().take(count).collect();
    lines.reverse();
    without_colours(&lines.join("\n"))
}

/// Removes terminal escape sequences and other control characters.
fn without_colours(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

/// The end of a command's output, with a first line that says how much is left out.
fn read_end(path: &Path) -> std::io::Result<String> {
    let mut file = File::open(path)?;
    let left_out = file.metadata()?.len().saturating_sub(OUTPUT_BYTES_MAX);
    file.seek(SeekFrom::Start(left_out))?;
    let mut bytes = match left_out {
        0 => Vec::new(),
        _ => format!("[meridian: the first {left_out} bytes are left out]\n").into_bytes(),
    };
    file.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn only_the_end_of_a_long_output_is_read() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(b"first\n").unwrap();
        assert_eq!(read_end(file.path()).unwrap(), "first\n");
        file.seek(SeekFrom::Start(OUTPUT_BYTES_MAX + 2)).unwrap();
        file.write_all(b"last").unwrap();
        let text = read_end(file.path()).unwrap();
        let (note, kept) = text.split_once('\n').unwrap();
        assert_eq!(note, "[meridian: the first 6 bytes are left out]");
        assert!(kept.len() as u64 == OUTPUT_BYTES_MAX && kept.ends_with("last"));
    }

    #[test]
    fn colours_and_control_characters_are_removed() {
        let text = "\x1b[1;31mError\x1b[0m:\x07 no\x1b]0;title\x07\tkey\n";
        assert_eq!(without_colours(text), "Error: no\tkey\n");
    }
}
