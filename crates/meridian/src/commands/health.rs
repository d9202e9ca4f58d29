//! `meridian health`: fails unless the cluster is ready. It is the health check of the container.

use anyhow::bail;
use clap::Args;

use crate::cli::OutputFormat;
use crate::client::Cluster;
use crate::commands::up::{ListenArgs, reached};
use crate::console::Console;

#[derive(Args)]
pub struct HealthArgs {
    /// Cluster endpoint [default: where `meridian up` listens]
    #[arg(long, value_name = "URL", env = "MERIDIAN_ENDPOINT")]
    endpoint: Option<String>,
    /// Only check that the endpoint responds, even if a region is down
    #[arg(long)]
    live: bool,
    #[command(flatten)]
    listen: ListenArgs,
}

pub async fn run(args: HealthArgs) -> anyhow::Result<()> {
    let endpoint = match args.endpoint {
        Some(endpoint) => endpoint,
        None => format!("http://{}", reached(args.listen.address()?)),
    };
    let health = Cluster::connect_to(&endpoint, None).await?.health().await?;
    if health.status != "ok" && !args.live {
        if let Some(message) = health.message {
            bail!("unhealthy: {}: {message}", health.status);
        }
        let regions = [health.regions_without_leader, health.regions_without_seed].concat();
        match regions.is_empty() {
            true => bail!("unhealthy: {}", health.status),
            false => bail!("unhealthy: {} in {}", health.status, regions.join(", ")),
        }
    }
    Console::new(OutputFormat::Table).say(if args.live { "live" } else { "healthy" });
    Ok(())
}
