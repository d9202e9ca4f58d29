//! `meridian scenario`: timed stories from files, checked and performed.

mod check;
pub mod files;
mod from_audit;
mod many_seeds;
pub mod perform;
mod show;

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::args::OutputFormat;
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
    Run(Box<RunArgs>),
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
            let (scenario, seed) =
                files::read(&args.file, &args.how.cluster.seed_settings(), None)?;
            let file = shell_path(&args.file);
            perform::run(
                &scenario,
                seed,
                &args.how,
                &format!("scenario run {file}"),
                None,
            )
            .await
        }
        ScenarioCommand::FromAudit(args) => from_audit::run(args),
        ScenarioCommand::Schema => {
            crate::activity::clear();
            print!("{}", meridian_scenario::schema::text());
            Ok(())
        }
    }
}
