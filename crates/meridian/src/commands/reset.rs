//! `meridian reset`: returns a running cluster to its seed.

use anyhow::Context as _;
use clap::Args;
use serde_json::Value;

use crate::args::ClientArgs;
use crate::console::Console;

#[derive(Args)]
pub struct ResetArgs {
    #[command(flatten)]
    pub client: ClientArgs,
}

pub async fn run(args: ResetArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    let answer = args.client.connect().await?.post("/reset").await?;
    let answer: Value = serde_json::from_slice(&answer).context("parsing the response")?;
    console.say("reset the cluster");
    match (&answer["others_reset"], answer["others_error"].as_str()) {
        (_, Some(why)) => console.say(format!("could not reset the other services: {why}")),
        (Value::Bool(true), _) => console.say("reset the other services"),
        _ => {}
    }
    console.document(&answer);
    Ok(())
}
