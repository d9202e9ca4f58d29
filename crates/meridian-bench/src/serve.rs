//! The servers that are measured, each in a process of its own: the same
//! binary with a subcommand. A server prints where it listens and when it is
//! ready, and ends when its standard input does.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use clap::Subcommand;
use meridian_api::ConnectionLimiter;
use meridian_kms::RegionName;
use meridian_node::{ClusterSettings, RunningCluster, UpOptions};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;
use tracing_subscriber::{filter::Targets, fmt, prelude::*};

use crate::{application, floor, null};

/// The first word of the line that names the address.
pub const LISTENS_AT: &str = "listens-at";
/// The line that says that every region has a leader, and the keys of the seed.
pub const READY: &str = "ready";

/// How long a cluster may take to find its leaders.
const READY_WITHIN: Duration = Duration::from_secs(60);

#[derive(Subcommand)]
pub enum Serve {
    /// Serve handlers that do nothing
    #[command(name = "serve-null", hide = true)]
    Null,
    /// Serve an Encrypt that checks nothing
    #[command(name = "serve-floor", hide = true)]
    Floor,
    /// Call Encrypt, as an application under `meridian test`
    #[command(name = "call-encrypt", hide = true)]
    Application {
        calls: u64,
        /// With a disabled key
        #[arg(long)]
        refused: bool,
    },
    /// Serve a cluster, as `meridian up` does
    #[command(name = "serve-cluster", hide = true)]
    Cluster {
        /// Where to keep everything; in memory when left out
        #[arg(long)]
        data_dir: Option<PathBuf>,
        #[arg(long, value_delimiter = ',', required = true)]
        regions: Vec<RegionName>,
        #[arg(long)]
        nodes_per_region: u64,
        /// A seed file
        #[arg(long)]
        seed: Option<PathBuf>,
    },
}

impl Serve {
    /// Serves until standard input ends.
    ///
    /// # Errors
    /// The server does not start.
    pub async fn run(self) -> anyhow::Result<()> {
        // As quiet as the product, which is what its requests pay for.
        let quiet: Targets = "warn,openraft=off".parse().context("reading the filter")?;
        let lines = fmt::layer().with_writer(std::io::stderr);
        tracing_subscriber::registry()
            .with(quiet)
            .with(lines)
            .init();
        match self {
            Serve::Null => serve(null::router()).await,
            Serve::Floor => serve(floor::router()).await,
            Serve::Application { calls, refused } => application::encrypt(calls, refused).await,
            Serve::Cluster {
                data_dir,
                regions,
                nodes_per_region,
                seed,
            } => {
                serve_cluster(UpOptions {
                    data_dir,
                    nodes_per_region,
                    settings: ClusterSettings {
                        seed_file: seed,
                        ..ClusterSettings::default()
                    },
                    ..UpOptions::in_memory(regions)
                })
                .await
            }
        }
    }
}

async fn serve(router: Router) -> anyhow::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    println!("{LISTENS_AT} {}", listener.local_addr()?);
    println!("{READY}");
    let clients = meridian_api::accept_clients(listener, ConnectionLimiter::new(10_000), None);
    meridian_api::serve(clients, router.into(), Box::pin(end_of_input())).await;
    Ok(())
}

async fn serve_cluster(options: UpOptions) -> anyhow::Result<()> {
    let cluster = RunningCluster::start(options).await?;
    println!("{LISTENS_AT} {}", cluster.front_door());
    cluster.wait_until_healthy(READY_WITHIN).await?;
    cluster.wait_until_seeded().await?;
    println!("{READY}");
    end_of_input().await;
    cluster.stop().await;
    Ok(())
}

async fn end_of_input() {
    let mut input = tokio::io::stdin();
    // An input that cannot be read has ended too.
    while matches!(input.read(&mut [0; 64]).await, Ok(1..)) {}
}
