//! One cause of failures, with all that a team needs to repeat and fix it.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use meridian_analysis::WaitSummary;
use meridian_harness::trace::{AttemptEnd, Frame, TracedRequest};
use meridian_scenario::writing::write_test_faults;
use meridian_scenario::{Scenario, Span};
use serde::{Deserialize, Serialize};

use crate::cause::Rule;
use crate::kind::Kind;
use crate::race::KnownRace;

/// Where the files of findings go by default, in the working directory.
const DEFAULT_DIRECTORY: &str = ".meridian-hunt";

/// How many other failures of the same cause a finding lists.
const ALSO_MAX: usize = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Hash, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    Warning,
    Error,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    pub file: String,
    pub line: u32,
    pub function: String,
}

impl From<&Frame> for Location {
    fn from(frame: &Frame) -> Location {
        Location {
            file: frame.file.clone(),
            line: frame.line,
            function: frame.function.clone(),
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Finding {
    pub id: String,
    /// Findings with the same group are one bug. It is the ID of the first of them.
    pub group: String,
    /// The IDs under which earlier releases reported it. Several findings can share one.
    pub aliases: BTreeSet<String>,
    pub severity: Severity,
    /// A wrong result or damage, of which the application gave no sign.
    pub silent: bool,
    /// Nothing if it takes no fault.
    pub kind: Option<Kind>,
    /// The fault, as the end of a sentence that begins with "if".
    pub name: String,
    pub test: Option<String>,
    /// The fixture or hook that failed, if one did.
    pub fixture: Option<String>,
    /// The fatal call, and what it returned.
    pub location: Option<Location>,
    pub request: String,
    /// The calls that led to it, outermost first.
    pub path: Vec<Location>,
    /// The write that a request missed, and both answers.
    pub race: Option<KnownRace>,
    /// How long the application waited before it gave up under the longest delay.
    pub waited: Option<Span>,
    /// The wait in which the test failed.
    pub wait: Option<WaitSummary>,
    /// The application's own error.
    pub failure: String,
    pub advice: String,
    pub link: String,
    /// Other lines or tests that fail for the same cause.
    pub also: Vec<String>,
    /// The test also passed once under the same fault.
    pub sometimes: bool,
    /// The baseline has it.
    pub accepted: bool,
    /// Its rule is newer than the baseline, so it does not fail the hunt.
    pub newer_than_baseline: bool,
    /// Skipped time may be the cause, because it was not repeated in real time.
    pub rests_on_skipped_time: bool,
    /// The files with the command's output and with the scenario.
    pub output: PathBuf,
    pub scenario: PathBuf,
    /// The command line that repeats it.
    pub again: String,
    /// Only the name of the error's type makes it an error.
    pub rests_on_text: bool,
    #[serde(rename = "internal_rule")]
    pub(crate) rule: Rule,
    #[serde(rename = "internal_hides_cause")]
    pub(crate) hides_cause: bool,
    #[serde(rename = "internal_stops_at_error")]
    pub(crate) stops_at_error: bool,
    #[serde(rename = "internal_needs_every_region")]
    pub(crate) needs_every_region: bool,
    #[serde(rename = "internal_group_key")]
    pub(crate) group_key: u64,
    /// The application's outermost line on the path.
    #[serde(rename = "internal_entry")]
    pub(crate) entry: Option<Location>,
}

impl Finding {
    /// Such as `fails if us-east-1 goes down at Encrypt`.
    pub fn title(&self) -> String {
        let name = &self.name;
        if let Some(waited) = self.waited {
            return format!("gives up after {waited} if {name}");
        }
        match (self.kind, self.rule, self.sometimes) {
            (None, ..) => format!("without any fault, {}", self.failure),
            _ if self.stops_at_error && self.test.is_none() => {
                format!("stops at a KMS error, but exits with 0, if {name}")
            }
            _ if self.stops_at_error => {
                format!("stops at a KMS error without reporting it if {name}")
            }
            _ if self.needs_every_region => {
                format!("fails if any one of its regions is down, as when {name}")
            }
            _ if self.hides_cause => format!("hides the cause of its error if {name}"),
            (_, Rule::NoBackoff, _) => format!("retries without a pause if {name}"),
            (_, Rule::StaleCache, _) => format!("still uses its cache if {name}"),
            (_, Rule::NoReconnect, _) => format!("does not reconnect if {name}"),
            (_, Rule::NoDeadline, _) => format!("waits without a deadline if {name}"),
            (_, Rule::MissedState, _) => format!("waits for a state that has passed if {name}"),
            (_, Rule::GivesUp, _) => format!("gives up if {name}"),
            (_, Rule::KeyLeftOver, _) => format!("leaves a key behind if {name}"),
            (_, Rule::CachedError, _) => format!("keeps failing if {name}"),
            (_, Rule::SlowFailover, _) => format!("waits instead of failing over if {name}"),
            (_, Rule::Damage, _) => format!("does lasting damage if {name}"),
            (_, Rule::Undecided, _) => format!("may go wrong if {name}"),
            (_, _, true) => format!("sometimes fails if {name}"),
            (_, _, false) => format!("fails if {name}"),
        }
    }

    /// Whether it fails a hunt that fails from this severity on.
    pub(crate) fn fails_on(&self, severity: Severity) -> bool {
        self.severity >= severity && !self.accepted && !self.newer_than_baseline
    }

    /// One line below another finding of its group.
    pub fn as_group_member(&self) -> String {
        format!("{}, if {} [{}]", self.call(), self.name, self.id)
    }

    pub(crate) fn has_id(&self, id: &str) -> bool {
        self.id == id || self.aliases.contains(id)
    }

    /// Sorts the most harmful first. A write that fails after it has succeeded loses nothing.
    pub(crate) fn harm_rank(&self) -> impl Ord + use<> {
        let is_mild = matches!(self.rule, Rule::NotIdempotent | Rule::KeyLeftOver);
        (
            Reverse(self.severity),
            self.is_giving_up() || self.needs_every_region,
            !self.silent,
            is_mild,
            self.id.clone(),
        )
    }

    /// Whether the application passed on an error that it could not have avoided.
    pub fn is_giving_up(&self) -> bool {
        self.rule == Rule::GivesUp && !self.hides_cause && !self.needs_every_region
    }

    /// The fatal call with its line, if that is known. Many callers can share that line.
    pub fn call(&self) -> String {
        match (&self.location, &self.entry) {
            (Some(location), Some(entry)) if entry.to_string() != location.to_string() => {
                format!("{location}: {} (from {entry})", self.request)
            }
            (Some(location), _) => format!("{location}: {}", self.request),
            (None, _) => self.request.clone(),
        }
    }

    /// Lists another failure of the same cause, if it is at a new line or in a new test.
    pub(crate) fn add_also(&mut self, other: &Finding) {
        self.aliases.extend(other.aliases.iter().cloned());
        let place = |it: &Finding| match (&it.location, &it.test) {
            (Some(location), _) => location.to_string(),
            (None, Some(test)) => test.clone(),
            (None, None) => it.request.clone(),
        };
        let start = format!("{}, if ", place(other));
        let is_listed =
            place(other) == place(self) || self.also.iter().any(|it| it.starts_with(&start));
        if !is_listed && self.also.len() < ALSO_MAX {
            self.also.push(start + &other.name);
        }
    }

    /// The advice, and the command that prints more about it.
    pub(crate) fn full_advice(&self) -> String {
        format!("{} See `meridian help {}`.", self.advice, self.rule.name())
    }

    /// Everything but the title, as labels and values.
    pub fn details(&self) -> Vec<(&'static str, String)> {
        let fixture = self.fixture.as_ref().map(|it| format!(", in {it}"));
        let test = self
            .test
            .as_ref()
            .map(|it| ("test", format!("{it}{}", fixture.unwrap_or_default())));
        let error = self.kind.map(|_| ("error", self.failure.clone()));
        let mut details = vec![("call", self.call())];
        if let Some(race) = &self.race {
            let KnownRace {
                request,
                answer,
                stale_answer,
                ..
            } = race;
            details.push(("write", race.write.to_string()));
            details.push((
                "stale",
                format!("{request} got {stale_answer} instead of {answer}"),
            ));
        }
        details.extend(self.wait.as_ref().map(|it| ("wait", it.text())));
        if self.path.len() > 1 {
            let mut steps: Vec<_> = self
                .path
                .iter()
                .map(|it| format!("{} ({it})", it.function))
                .collect();
            steps.dedup();
            details.push(("path", steps.join(" > ")));
        }
        details.extend(test.into_iter().chain(error));
        if self.rests_on_text {
            details.push((
                "note",
                "judged by the name of the error's type, which blames the key or the data".into(),
            ));
        }
        if self.rests_on_skipped_time {
            details.push(("note", "time was skipped, and this was not confirmed in real time; its scenario runs in real time".into()));
        }
        details.extend(self.also.iter().map(|it| ("also", it.clone())));
        details.push(("advice", self.full_advice()));
        details.push(("output", self.output.display().to_string()));
        details.push(("again", self.again.clone()));
        details
    }
}

/// Such as `CreateAlias in us-east-1 got DependencyTimeoutException, then AlreadyExistsException`.
pub(crate) fn request_words(request: &TracedRequest) -> String {
    let ends = request.attempts.iter().map(|it| match &it.end {
        AttemptEnd::Succeeded => "succeeded".to_owned(),
        AttemptEnd::NoResponse => "got no response".to_owned(),
        failed => format!("got {}", failed.code().unwrap_or_default()),
    });
    let mut ends: Vec<String> = ends.collect();
    ends.dedup();
    format!(
        "{} in {} {}",
        request.operation,
        request.region,
        ends.join(", then ")
    )
}

/// The directory for the files of findings. It is created with the first one.
pub(crate) struct FindingFiles {
    pub directory: Option<PathBuf>,
}

impl FindingFiles {
    pub fn path_of(&self, name: &str) -> PathBuf {
        self.directory
            .as_deref()
            .unwrap_or(Path::new(DEFAULT_DIRECTORY))
            .join(name)
    }

    pub fn create_directory(&mut self) -> anyhow::Result<&Path> {
        let directory = self.directory.clone().map_or_else(default_directory, Ok)?;
        std::fs::create_dir_all(&directory)
            .with_context(|| format!("writing {}", directory.display()))?;
        Ok(self.directory.insert(directory))
    }

    /// Writes a finding's scenario and output, and returns their paths.
    pub fn write(&mut self, scenario: &Scenario, output: &str) -> anyhow::Result<[PathBuf; 2]> {
        let directory = self.create_directory()?;
        let write = |extension: &str, text: &str| {
            let path = directory.join(&scenario.name).with_extension(extension);
            std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
            anyhow::Ok(path)
        };
        Ok([
            write("yaml", &write_test_faults(scenario))?,
            write("log", output)?,
        ])
    }
}

/// Copies the files of each finding to the names that earlier releases gave them. If findings
/// share an alias, the first one gets it.
pub(crate) fn copy_files_to_aliases(findings: &[Finding]) -> anyhow::Result<()> {
    let mut taken: BTreeSet<&str> = findings.iter().map(|it| it.id.as_str()).collect();
    for finding in findings {
        for alias in &finding.aliases {
            if !taken.insert(alias.as_str()) {
                continue;
            }
            // The command under test may have removed them since.
            let files = [&finding.scenario, &finding.output];
            for file in files.into_iter().filter(|it| it.exists()) {
                let extension = file.extension().unwrap_or_default();
                let copy = file.with_file_name(alias).with_extension(extension);
                std::fs::copy(file, &copy)
                    .with_context(|| format!("writing {}", copy.display()))?;
            }
        }
    }
    Ok(())
}

/// One that git ignores, or a temporary one if the working directory is read-only.
fn default_directory() -> anyhow::Result<PathBuf> {
    let directory = Path::new(DEFAULT_DIRECTORY);
    let created = std::fs::create_dir_all(directory);
    match created.and_then(|()| std::fs::write(directory.join(".gitignore"), "*\n")) {
        Ok(()) => Ok(directory.to_owned()),
        Err(_) => Ok(tempfile::tempdir()
            .context("creating a temporary directory")?
            .keep()),
    }
}
