//! The benchmarks of Meridian: figures, and ratios that hold on any machine.
//!
//!     cargo run --profile dist -p meridian-bench              # all of them
//!     cargo run --profile dist -p meridian-bench -- create-key start
//!
//! Absolute figures say more about the machine than about the program, so each
//! one is set beside something measured in the same run: the two take turns,
//! round by round, and the ratio is the median of the rounds' ratios. Servers
//! are processes of their own (the `meridian` program, or [`serve`]), so that what
//! a request costs them can be read from the system. A missed target is
//! printed and is no failure: speed is no test.

mod application;
mod benchmarks;
mod etcd;
mod floor;
mod grpc;
mod http1;
mod key_set;
mod kms;
mod load;
mod null;
mod process;
mod program;
mod report;
mod serve;
mod server;
mod signed;

use std::time::Duration;

use clap::Parser;

use crate::benchmarks::Benchmark;
use crate::report::Report;
use crate::serve::Serve;

#[derive(Parser)]
#[command(about, version, args_conflicts_with_subcommands = true)]
struct Cli {
    #[command(subcommand)]
    serve: Option<Serve>,
    /// What to measure; everything when left out
    #[arg(value_enum)]
    names: Vec<Benchmark>,
    /// Rounds that each side of a comparison gets
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Length of a round in milliseconds
    #[arg(long, default_value_t = 1000)]
    round_ms: u64,
    /// Keys of a large cluster, in the benchmarks `start` and `memory`
    #[arg(long, default_value_t = 100_000)]
    keys: u64,
    /// Percent of the full number of calls and steps, in the benchmarks of the `meridian` program
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=100))]
    percent: u64,
}

/// How much to measure.
#[derive(Clone, Copy, Debug)]
pub struct Effort {
    /// Rounds that each side of a comparison gets.
    pub rounds: u32,
    /// The length of one.
    pub round: Duration,
    /// Keys of a large cluster.
    pub keys: u64,
    /// Percent of the full number of calls and steps.
    pub percent: u64,
}

impl Effort {
    /// The wanted share of a full size.
    pub fn scaled(&self, full: u64) -> u64 {
        (full * self.percent).div_ceil(100)
    }
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let cli = Cli::parse();
    if let Some(serve) = cli.serve {
        return serve.run().await;
    }
    if cfg!(debug_assertions) {
        eprintln!("These figures are of a debug build; use `cargo run --profile dist`.");
    }
    program::Program::build()?;
    let effort = Effort {
        rounds: cli.rounds,
        round: Duration::from_millis(cli.round_ms),
        keys: cli.keys,
        percent: cli.percent,
    };
    let names = match cli.names.is_empty() {
        true => Benchmark::all(),
        false => cli.names,
    };
    let mut report = Report::default();
    for name in names {
        report.begin(name.title());
        name.run(&effort, &mut report).await?;
    }
    report.finish();
    Ok(())
}
