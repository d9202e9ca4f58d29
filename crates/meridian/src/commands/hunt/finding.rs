//! What an application does not survive, and how that is told.

use std::ffi::OsString;
use std::path::Path;

use meridian_report::{Application, Case, Refusal};

use crate::commands::hunt::Run;
use crate::commands::hunt::table::Candidate;
use crate::commands::test::cluster_args::ClusterArgs;
use crate::console::{Console, bad, dim};
use crate::shell::{CommandLine, shell_word};

/// Lines of a command's output that are shown.
const LINES: usize = 15;

/// How the command fails.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Such as `ended with exit code 1`, or the harm that no test has noticed.
    pub why: String,
    /// The tests that failed, if their runner says so.
    tests: Vec<String>,
    /// The first request that was never answered, with its cause, or else the last words of the
    /// command.
    detail: Option<String>,
}

/// Something that the application does not survive.
pub struct Finding {
    /// One trouble, or several that have to come together.
    pub culprits: Vec<Candidate>,
    pub failure: Failure,
    /// It survived the same another time.
    pub sometimes: bool,
}

impl Failure {
    /// Compares a run with the calm one; nothing if it went as well.
    pub fn of(run: &Run, calm: &Run) -> Option<Failure> {
        let why = run
            .result
            .command_failure()
            .map(|why| format!("the command {why}"));
        let why = why.or_else(|| harm(run, Some(calm)))?;
        // What is refused in a calm run, too, is no surprise to the application.
        let known: Vec<String> = calm.result.application.lost().map(request).collect();
        let mut lost = run.result.application.lost();
        let refusal = lost.find(|it| !known.contains(&request(it)));
        let refusal = refusal.map(|it| format!("{}; {}", request(it), it.cause));
        let said = || run.output.lines().rfind(|line| !line.trim().is_empty());
        let detail = refusal.or_else(|| said().map(str::to_owned));
        Some(Failure {
            why,
            tests: run.failed_tests.clone(),
            detail: detail.filter(|_| run.result.command_failure().is_some()),
        })
    }

    fn lines(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.why)
            .chain(&self.detail)
            .chain(&self.tests)
    }
}

fn request(it: &Refusal) -> String {
    format!("{} in {}: {}", it.operation, it.region, it.codes())
}

/// Harm that no test asserts, and that a calm run does not do.
pub fn harm(run: &Run, calm: Option<&Run>) -> Option<String> {
    let (now, before) = (
        &run.result.application,
        calm.map(|it| &it.result.application),
    );
    if let Some(before) = before
        && now.keys_left > before.keys_left
    {
        return Some(match now.keys_left - before.keys_left {
            1 => "a key is left over that nobody uses".into(),
            more => format!("{more} keys are left over that nobody uses"),
        });
    }
    let alone = |it: &Application| -> usize { it.at_risk.iter().map(|risk| risk.replicated).sum() };
    let found = alone(now);
    let risk = now.at_risk.iter().find(|risk| risk.replicated > 0)?;
    (found > before.map_or(0, alone)).then(|| {
        let region = &risk.region;
        format!("ciphertexts open only in {region}, though other regions have their key ({found})")
    })
}

impl Finding {
    /// Tells of it, with the line that repeats it.
    pub fn say(&self, console: Console, cluster: &ClusterArgs, command: &[OsString]) {
        let fails = match self.sometimes {
            true => "sometimes fails if",
            false => "fails if",
        };
        console.say(format!("{} {fails} {}", bad("✗"), self.what()));
        for line in self.failure.lines() {
            console.say(format!("    {line}"));
        }
        console.say(dim(&format!("    {}", self.again(cluster, command))));
    }

    /// The line that repeats it.
    pub fn again(&self, cluster: &ClusterArgs, command: &[OsString]) -> String {
        let mut line = CommandLine::new("meridian test --profile instant");
        cluster.add_to(&mut line);
        line.option("--fault", self.culprits.iter().map(Candidate::fault));
        line.finish(command)
    }

    fn what(&self) -> String {
        let all: Vec<String> = self.culprits.iter().map(Candidate::what).collect();
        all.join(", and ")
    }

    pub fn case(&self) -> Case {
        let lines: Vec<&str> = self.failure.lines().map(String::as_str).collect();
        Case {
            name: self.what(),
            failure: Some(lines.join("; ")),
        }
    }
}

/// Tells of harm that is there without any trouble.
pub fn say_harm(console: Console, harm: &str) {
    console.say(format!("{} without any trouble, {harm}", bad("✗")));
}

/// The end of what a command has written.
pub fn last_lines(output: &str) -> String {
    let lines: Vec<&str> = output.lines().collect();
    lines[lines.len().saturating_sub(LINES)..].join("\n")
}

/// Variables that have pytest write the names of its tests into a file.
pub fn variables(junit: &Path) -> Vec<(String, String)> {
    let options = std::env::var("PYTEST_ADDOPTS").unwrap_or_default();
    let file = shell_word(junit.as_os_str());
    let options = format!("{options} --junitxml={file} -o junit_family=xunit1");
    vec![("PYTEST_ADDOPTS".into(), options)]
}
