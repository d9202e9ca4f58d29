//! The commands: one file each, from its flags to what it prints.

pub mod chaos;
pub mod clock;
pub mod completions;
pub mod demo;
pub mod down;
pub mod env;
pub mod health;
pub mod hunt;
pub mod judge;
pub mod key;
pub mod logs;
pub mod member;
pub mod node;
pub mod proto;
pub mod replay;
pub mod reset;
pub mod run;
pub mod scenario;
pub mod secrets;
pub mod seed;
pub mod simulate;
pub mod snapshot;
pub mod status;
pub mod test;
pub mod up;
pub mod verdict;

use clap::CommandFactory as _;

use crate::activity;
use crate::args::OutputFormat;
use crate::cli::{Cli, Command};

/// Does what the command line says.
///
/// # Errors
/// Whatever kept it from being done.
pub async fn run(command: Command) -> anyhow::Result<()> {
    // These two share standard error with the user's command, so it never is JSON alone.
    let runs_a_command = matches!(command, Command::Test(_) | Command::Hunt(_));
    if command.output() == OutputFormat::Json && !runs_a_command {
        activity::only_on_terminals();
    }
    if let Some(what) = first_activity(&command) {
        activity::set(what);
    }
    match command {
        Command::Up(args) => up::run(args).await,
        Command::Down(args) => down::run(args).await,
        Command::Logs(args) => logs::run(args).await,
        Command::Test(args) => test::run(args).await,
        Command::Hunt(args) => hunt::run(args).await,
        Command::Run(args) => run::run(args).await,
        Command::Env(args) => env::run(&args).await,
        Command::Node(args) => node::run(args).await,
        Command::Member(args) => member::run(args).await,
        Command::Secrets(args) => secrets::run(&args),
        Command::Seed(args) => seed::run(&args),
        Command::Key(args) => key::run(args).await,
        Command::Chaos(args) => chaos::run(args).await,
        Command::Status(args) => status::run(args).await,
        Command::Health(args) => health::run(args).await,
        Command::Completions(args) => completions::run(&args, Cli::command()),
        Command::Proto(args) => proto::run(&args),
        Command::Clock(args) => clock::run(args).await,
        Command::Reset(args) => reset::run(args).await,
        Command::Snapshot(args) => snapshot::run(args).await,
        Command::Demo(args) => demo::run(args).await,
        Command::Scenario(args) => scenario::run(&args).await,
        Command::Replay(args) => replay::run(&args).await,
        Command::Verdict(args) => verdict::run(args).await,
        Command::Simulate(args) => simulate::run(&args),
    }
}

/// The progress of a command, until it has something more specific to say.
fn first_activity(command: &Command) -> Option<&'static str> {
    Some(match command {
        Command::Up(_) | Command::Test(_) => "starting the cluster",
        Command::Node(_) => "starting the node",
        Command::Hunt(_) => "running the command without faults",
        Command::Reset(_) => "resetting the cluster",
        Command::Snapshot(_) => "saving or restoring the snapshot",
        Command::Secrets(_) => "creating keys and certificates",
        Command::Seed(_) => "importing the keys",
        Command::Simulate(_) => "simulating",
        Command::Scenario(_) | Command::Replay(_) => "preparing the scenario",
        Command::Verdict(_) => "waiting for the regions to sync, then checking the guarantees",
        Command::Down(_)
        | Command::Logs(_)
        | Command::Run(_)
        | Command::Key(_)
        | Command::Chaos(_)
        | Command::Status(_)
        | Command::Member(_)
        | Command::Health(_)
        | Command::Clock(_)
        | Command::Demo(_) => "waiting for the cluster to respond",
        Command::Env(_) | Command::Proto(_) | Command::Completions(_) => return None,
    })
}
