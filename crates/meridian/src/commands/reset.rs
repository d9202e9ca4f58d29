//! `meridian reset`: returns a running cluster to its seed.

use clap::Args;
use serde_json::json;

use crate::args::ClientArgs;
use crate::console::Console;

#[derive(Args)]
pub struct ResetArgs {
    #[command(flatten)]
    pub client: ClientArgs,
}

pub async fn run(args: ResetArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    let response = args.client.connect().await?.reset().await?;
    console.say("reset the cluster");
    match (response.others_reset, &response.others_error) {
        (_, Some(why)) => console.say(format!("could not reset the other services: {why}")),
        (Some(true), _) => console.say("reset the other services"),
        _ => {}
    }
    console.document(&json!(response));
    Ok(())
}
