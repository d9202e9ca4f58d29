//! `meridian scenario`: timed stories from files, checked and performed.

mod check;
mod from_audit;
pub mod perform;
mod show;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use meridian_input::file::read_text;
use meridian_input::limits::SCENARIO_FILE;
use meridian_scenario::Scenario;

use crate::args::OutputFormat;
use crate::failure::advice;
use crate::shell::shell_path;

#[derive(Args)]
pub struct ScenarioArgs {
    #[command(subcommand)]
    command: ScenarioCommand,
}

#[derive(Subcommand)]
enum ScenarioCommand {
    /// Validate scenario files, and list errors with line and column
    Check(check::CheckArgs),
    /// Run a scenario, and check its expectations and the guarantees
    Run(RunArgs),
    /// Convert CloudTrail records to a scenario
    ///
    /// The scenario repeats each request at its recorded time, and expects the same result.
    FromAudit(from_audit::FromAuditArgs),
    /// Print the JSON Schema of scenario files, for editors
    Schema,
}

#[derive(Args)]
struct RunArgs {
    /// Scenario file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    how: perform::PerformArgs,
}

impl ScenarioArgs {
    /// What its user wants to read.
    pub fn output(&self) -> OutputFormat {
        match &self.command {
            ScenarioCommand::Check(args) => args.output,
            ScenarioCommand::Run(args) => args.how.output,
            ScenarioCommand::FromAudit(_) | ScenarioCommand::Schema => OutputFormat::Table,
        }
    }
}

pub async fn run(args: &ScenarioArgs) -> anyhow::Result<()> {
    match &args.command {
        ScenarioCommand::Check(args) => check::run(args),
        ScenarioCommand::Run(args) => {
            let scenario = read(&args.file)?;
            let file = shell_path(&args.file);
            perform::run(&scenario, &args.how, &format!("scenario run {file}"), None).await
        }
        ScenarioCommand::FromAudit(args) => from_audit::run(args),
        ScenarioCommand::Schema => {
            crate::activity::clear();
            print!("{}", meridian_scenario::schema::text());
            Ok(())
        }
    }
}

/// Reads a file that must be right.
///
/// # Errors
/// Every mistake in it, or what the file system says.
pub fn read(path: &Path) -> anyhow::Result<Scenario> {
    read_with_time_limit(path, None)
}

/// Like [`read`]. If the file sets no time limit, its steps may also fit into this one.
pub fn read_with_time_limit(path: &Path, time_limit: Option<Duration>) -> anyhow::Result<Scenario> {
    let name = path.display();
    let text = read_text(path, SCENARIO_FILE)?;
    let scenario = parse(&text).or_else(|mistakes| {
        let limit = crate::span::show(time_limit.ok_or(mistakes)?);
        meridian_scenario::read_with(&text, |scenario| {
            meridian_compat::scenario::upgrade(scenario);
            if let Some(fields) = scenario.as_object_mut() {
                fields.entry("time_limit").or_insert(limit.into());
            }
        })
    });
    scenario.map_err(|mistakes| {
        let lines: Vec<String> = mistakes.iter().map(|it| format!("{name}:{it}")).collect();
        advice(
            lines.join("\n"),
            "`meridian scenario schema` prints every field of a scenario",
        )
    })
}

/// Parses a user's scenario, whichever release it was written for.
fn parse(text: &str) -> Result<Scenario, Vec<meridian_scenario::Mistake>> {
    meridian_scenario::read_with(text, meridian_compat::scenario::upgrade)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_longer_time_limit_makes_room_for_a_late_step() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(
            &file,
            "version: 1\nname: n\ntimeline: [{at: 1h, say: late}]",
        )
        .unwrap();
        let read =
            |hours: Option<u64>| read_with_time_limit(file.path(), hours.map(Duration::from_hours));
        assert!(read(None).is_err());
        assert!(read(Some(2)).is_ok());
    }
}
