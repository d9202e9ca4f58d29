//! The commands: one file each, from its flags to what it prints.

pub mod chaos;
pub mod clock;
pub mod completions;
pub mod demo;
pub mod env;
pub mod health;
pub mod hunt;
pub mod judge;
pub mod key;
pub mod node;
pub mod replay;
pub mod reset;
pub mod run;
pub mod scenario;
pub mod secrets;
pub mod simulate;
pub mod snapshot;
pub mod status;
pub mod test;
pub mod up;
pub mod verdict;

use crate::cli::Command;

/// Does what the command line says.
///
/// # Errors
/// Whatever kept it from being done.
pub async fn run(command: Command) -> anyhow::Result<()> {
    match command {
        Command::Up(args) => up::run(args).await,
        Command::Test(args) => test::run(args).await,
        Command::Hunt(args) => hunt::run(args).await,
        Command::Run(args) => run::run(args).await,
        Command::Env(args) => env::run(&args),
        Command::Node(args) => node::run(args).await,
        Command::Secrets(args) => secrets::run(&args),
        Command::Key(args) => key::run(args).await,
        Command::Chaos(args) => chaos::run(args).await,
        Command::Status(args) => status::run(args).await,
        Command::Health(args) => health::run(args).await,
        Command::Completions(args) => completions::run(&args),
        Command::Clock(args) => clock::run(args).await,
        Command::Reset(args) => reset::run(args).await,
        Command::Snapshot(args) => snapshot::run(args).await,
        Command::Demo(args) => demo::run(args).await,
        Command::Judge(args) => judge::run(&args),
        Command::Scenario(args) => scenario::run(&args).await,
        Command::Replay(args) => replay::run(&args).await,
        Command::Verdict(args) => verdict::run(args).await,
        Command::Simulate(args) => simulate::run(&args),
    }
}
