//! `meridian reset`: returns a running cluster to its seed.

pub mod post;

use anyhow::Context as _;
use clap::Args;
use serde_json::Value;

use crate::cli::ClientArgs;
use crate::console::Console;

#[derive(Args)]
pub struct ResetArgs {
    #[command(flatten)]
    pub client: ClientArgs,
}

pub async fn run(args: ResetArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    let answer = post::post(&args.client.endpoint, "/reset").await?;
    let answer: Value = serde_json::from_slice(&answer).context("reading the answer")?;
    console.say("the cluster is reset");
    console.document(&answer);
    Ok(())
}
