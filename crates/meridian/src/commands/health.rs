//! `meridian health`: fails unless the cluster is ready. It is the health check of the container.

use anyhow::bail;
use clap::Args;
use meridian_client::Cluster;
use meridian_proto::v1::Health;

use crate::args::OutputFormat;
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
    let cluster = Cluster::connect_to(&endpoint, None).await?;
    let console = Console::new(OutputFormat::Table);
    if args.live {
        cluster.check_live().await?;
        console.say("live");
        return Ok(());
    }
    let health = cluster.health().await?;
    if health.status == Health::OK {
        console.say("healthy");
        return Ok(());
    }
    let regions = health
        .regions
        .iter()
        .filter(|it| it.has_status(&health.status));
    let regions: Vec<&str> = regions.map(|it| it.region.as_str()).collect();
    let cause = health
        .message
        .map(|it| format!(": {it}"))
        .unwrap_or_default();
    match regions.is_empty() {
        true => bail!("unhealthy: {}{cause}", health.status),
        false => bail!(
            "unhealthy: {} in {}{cause}",
            health.status,
            regions.join(", ")
        ),
    }
}
