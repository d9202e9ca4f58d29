//! `meridian node`: one node of a cluster of many processes.

use std::path::PathBuf;

use clap::Args;
use meridian_node::{NodeConfig, NodeOverrides, RunningNodes};

use crate::activity;
use crate::args::OutputFormat;
use crate::console::Console;
use crate::signal::asked_to_end;
use crate::web_console::EmbeddedConsole;

#[derive(Args)]
pub struct NodeArgs {
    /// TOML configuration file
    ///
    /// Options override environment variables, which override the file.
    #[arg(long, env = "MERIDIAN_CONFIG", value_name = "FILE")]
    config: PathBuf,
    #[command(flatten)]
    overrides: NodeOverrides,
}

/// Runs until it is asked to end.
pub async fn run(args: NodeArgs) -> anyhow::Result<()> {
    let config = NodeConfig::load(&args.config, args.overrides)?;
    let place = format!("node {} of {}", config.node_id, config.region);
    let clients = config.listen.clone();
    let node = RunningNodes::start_one(config, &EmbeddedConsole).await?;
    activity::clear();
    Console::new(OutputFormat::Table).say(format!("{place} serves clients at {clients}"));
    let asked = asked_to_end().await;
    activity::set("stopping the node");
    node.stop().await;
    asked
}
