//! `meridian demo`: a scenario that shows what the product does, and checks
//! everything that it says.

use clap::{Args, Subcommand};
use meridian_client::{Cluster, Region};
use meridian_harness::{Connection, Control, Interrupt, Plan, Status, Target};
use meridian_proto::v1::ListFaultsRequest;
use meridian_scenario::Scenario;

use crate::args::{DEFAULT_ENDPOINT, DEFAULT_REGIONS, OutputFormat};
use crate::console::{Console, bold, dim};
use crate::failure::{Interrupted, advice};
use crate::progress::{self, Steps, printer};

const ROTATION: &str = include_str!("demo/rotation.yaml");

#[derive(Args)]
pub struct DemoArgs {
    #[command(subcommand)]
    command: DemoCommand,
}

#[derive(Subcommand)]
enum DemoCommand {
    /// Rotate imported key material across three regions during a network partition
    ///
    /// The demo takes a few seconds. It uses the cluster at --endpoint, or else the one at
    /// http://127.0.0.1:4599. If none is running, it starts a temporary one in memory.
    Rotation {
        /// Cluster endpoint
        #[arg(long, env = "MERIDIAN_ENDPOINT", value_name = "URL")]
        endpoint: Option<String>,
        /// AWS account ID to act as
        #[arg(long, env = "MERIDIAN_ACCOUNT", value_name = "ID")]
        account: Option<String>,
    },
}

pub async fn run(args: DemoArgs) -> anyhow::Result<()> {
    let DemoCommand::Rotation { endpoint, account } = args.command;
    let console = Console::new(OutputFormat::Table);
    let account = account.as_deref();
    let running = match &endpoint {
        Some(endpoint) => Some(Cluster::connect_to(endpoint, account).await?),
        None => Cluster::connect_to(DEFAULT_ENDPOINT, account).await.ok(),
    };
    let (scenario, target, place) = match &running {
        Some(cluster) => {
            check_no_faults(cluster).await?;
            let regions = cluster.regions().await?;
            let names: Vec<&str> = regions.iter().map(Region::name).take(3).collect();
            let target = Target::Running(Box::new(Connection::remote(cluster.clone())));
            let place = format!("the cluster at {}", cluster.endpoint());
            (rotation_in(&names)?, target, place)
        }
        None => {
            let target = Target::New(Box::default());
            let place = "a temporary in-memory cluster".to_owned();
            (rotation_in(&DEFAULT_REGIONS)?, target, place)
        }
    };
    console.say(bold(&scenario.about));
    let names = scenario.topology.regions.join(", ");
    console.say(dim(&format!("{place}: {names}")));
    let control = Control::new(
        &Interrupt::on_signals()?,
        printer(console, None, Steps::Narrated),
    );
    progress::follow(&control, false);
    let result = meridian_harness::run(&Plan::new(scenario, target), &control).await?;
    if result.status() == Status::Interrupted {
        return Err(Interrupted.into());
    }
    if let Some(why) = result.outcome.unmet.first() {
        anyhow::bail!("{why}");
    }
    console.say("");
    console.say("The demo passed: every step above was checked.");
    console.say(match (running, result.keys.first()) {
        (Some(_), Some((_, id))) => format!("Inspect the key with `meridian key show {id}`"),
        _ => "Next, start your own cluster with `meridian up`.".to_owned(),
    });
    Ok(())
}

async fn check_no_faults(cluster: &Cluster) -> anyhow::Result<()> {
    let faults = cluster.list_faults(ListFaultsRequest {}).await?.faults;
    if !faults.is_empty() {
        return Err(advice(
            "the demo needs a cluster without active faults",
            "list them with `meridian chaos list`, and end them with `meridian chaos heal`",
        ));
    }
    Ok(())
}

/// The scenario, in these three regions.
fn rotation_in(names: &[&str]) -> anyhow::Result<Scenario> {
    if names.len() < DEFAULT_REGIONS.len() {
        return Err(advice(
            format!(
                "the demo needs three regions, but the cluster has {}",
                names.len()
            ),
            "`meridian up` starts three regions by default",
        ));
    }
    // Two steps, as a region may have the name that another has in the file.
    let mut text = ROTATION.to_owned();
    for (number, name) in DEFAULT_REGIONS.iter().enumerate() {
        text = text.replace(name, &format!("<{number}>"));
    }
    for (number, name) in names.iter().enumerate() {
        text = text.replace(&format!("<{number}>"), name);
    }
    meridian_scenario::read(&text).map_err(|mistakes| anyhow::anyhow!("{}", mistakes[0]))
}
