//! `meridian env`: the environment that points a program at a cluster.

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use meridian_client::Cluster;
use meridian_escape::shell;
use meridian_harness::app::{AppEnv, env_var, grpc_target};
use meridian_kms::RegionName;

use crate::args::{DEFAULT_ENDPOINT, DEFAULT_REGIONS, OutputFormat};
use crate::console::Console;

#[derive(Args)]
pub struct EnvArgs {
    /// Cluster endpoint
    #[arg(long, env = "MERIDIAN_ENDPOINT", value_name = "URL", default_value = DEFAULT_ENDPOINT)]
    endpoint: String,
    /// Default region [default: the first region]
    ///
    /// With --dir, the default is us-east-1, and a region in your environment takes precedence.
    #[arg(long, value_name = "REGION")]
    region: Option<RegionName>,
    /// Write AWS config and credentials files into this directory, and print JSON
    #[arg(long = "dir", alias = "directory", value_name = "DIR")]
    pub directory: Option<PathBuf>,
}

pub async fn run(args: &EnvArgs) -> anyhow::Result<()> {
    let region = args.region.as_ref().map(RegionName::as_str);
    match &args.directory {
        Some(directory) => print_json(&args.endpoint, region, directory),
        None => print_exports(&args.endpoint, region).await,
    }
}

async fn print_exports(endpoint: &str, region: Option<&str>) -> anyhow::Result<()> {
    let cluster = Cluster::connect_to(endpoint, None).await?;
    let regions = cluster.regions().await?;
    let first = regions.first().context("the cluster has no region")?;
    let target = grpc_target(endpoint).context("the endpoint has no host")?;
    let (endpoint, region) = (shell(endpoint), shell(region.unwrap_or(first.name())));
    let console = Console::new(OutputFormat::Table);
    for service in ["KMS", "STS", "IAM"] {
        console.say(format!("export AWS_ENDPOINT_URL_{service}={endpoint}"));
    }
    // The user's own access key may select an account, or a user of the cluster.
    if env_var(&["AWS_ACCESS_KEY_ID"]).is_none() {
        console.say("export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test");
    }
    console.say(format!("export AWS_DEFAULT_REGION={region}"));
    console.say(format!("export MERIDIAN_ENDPOINT={endpoint}"));
    console.say(format!("export MERIDIAN_GRPC_TARGET={}", shell(&target)));
    Ok(())
}

fn print_json(endpoint: &str, region: Option<&str>, directory: &Path) -> anyhow::Result<()> {
    let name = directory.display();
    std::fs::create_dir_all(directory).with_context(|| format!("creating {name}"))?;
    let mut env = AppEnv::isolated(endpoint, directory, None)?;
    env.set_default_region(&[region.unwrap_or(DEFAULT_REGIONS[0]).to_owned()]);
    Console::new(OutputFormat::Json).document(&env.document());
    Ok(())
}
