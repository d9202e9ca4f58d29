//! `meridian down`: stops clusters that `up --detach` has started.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use clap::Args;
use rustix::io::Errno;
use rustix::process::{Signal, kill_process};
use serde_json::json;
use tokio::net::{TcpStream, lookup_host};

use crate::args::{DEFAULT_ENDPOINT, OutputFormat, plain_url};
use crate::commands::up::{STOPPING, reached};
use crate::console::{Console, warn};
use crate::detached::{self, Detached};
use crate::failure::advice;
use crate::{activity, span};

const POLL: Duration = Duration::from_millis(20);
/// How long the system may take to end a killed process, or to close its ports.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Of what a cluster logs while it stops.
const SHOWN_LOG_BYTES: u64 = 64 * 1024;

#[derive(Args)]
pub struct DownArgs {
    /// Endpoint of the cluster to stop
    #[arg(long, value_name = "URL", env = "MERIDIAN_ENDPOINT", default_value = DEFAULT_ENDPOINT)]
    endpoint: String,
    /// Stop all your detached clusters, whatever their endpoints
    #[arg(long)]
    all: bool,
    /// Kill a cluster that has not stopped after this time
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = meridian_input::duration::parse)]
    timeout: Duration,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
}

pub async fn run(args: DownArgs) -> anyhow::Result<()> {
    let console = Console::new(args.output);
    let addresses = match args.all {
        true => Vec::new(),
        false => args.addresses().await?,
    };
    let is_meant = |it: &Detached| args.all || addresses.iter().any(|at| it.serves(*at));
    let (meant, others): (Vec<_>, Vec<_>) = detached::all()?.into_iter().partition(is_meant);
    let mut stopped = Vec::new();
    for cluster in &meant {
        if stop(console, cluster, args.timeout).await? {
            stopped.push(endpoint(cluster));
        }
    }
    if stopped.is_empty() {
        check_unused(&addresses).await?;
        console.say(match addresses.first() {
            Some(address) => format!("no cluster is running at http://{address}"),
            None => "no detached cluster is running".to_owned(),
        });
        for other in others
            .iter()
            .filter(|it| matches!(it.process(), Ok(Some(_))))
        {
            let endpoint = endpoint(other);
            console.say(format!(
                "another one is still running: `meridian down --endpoint {}` stops it",
                meridian_escape::shell(&endpoint)
            ));
        }
    }
    console.document(&json!({"stopped": stopped}));
    Ok(())
}

impl DownArgs {
    /// A name such as `localhost` can have several.
    async fn addresses(&self) -> anyhow::Result<Vec<SocketAddr>> {
        let endpoint = &self.endpoint;
        // A cluster with --tls serves both schemes on one port.
        let url = plain_url(&endpoint.replacen("https://", "http://", 1)).ok();
        let place = url.and_then(|it| Some(format!("{}:{}", it.host()?, it.port_u16()?)));
        let place = place.with_context(|| {
            format!("invalid endpoint {endpoint:?}: expected a URL such as http://127.0.0.1:4599")
        })?;
        let found = lookup_host(place.as_str()).await;
        let found = found.with_context(|| format!("resolving {place}"))?;
        Ok(found.map(reached).collect())
    }
}

fn endpoint(cluster: &Detached) -> String {
    format!("http://{}", reached(cluster.address))
}

/// A script must not go on as if the port were free.
async fn check_unused(addresses: &[SocketAddr]) -> anyhow::Result<()> {
    for address in addresses {
        if is_listening(*address).await {
            return Err(advice(
                format!("the process at {address} was not started by `meridian up --detach`"),
                "stop a foreground cluster with Ctrl-C in its terminal",
            ));
        }
    }
    Ok(())
}

async fn is_listening(address: SocketAddr) -> bool {
    let connected = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await;
    matches!(connected, Ok(Ok(_)))
}

/// Returns false if the cluster had already exited.
async fn stop(console: Console, cluster: &Detached, timeout: Duration) -> anyhow::Result<bool> {
    let endpoint = endpoint(cluster);
    let log = File::open(&cluster.log).ok();
    let log = log.filter(|mut it: &File| it.seek(SeekFrom::End(0)).is_ok());
    if !signal(cluster, Signal::TERM)? {
        let log = cluster.log.display();
        console.say(format!(
            "the cluster at {endpoint} had already exited; its log is {log}"
        ));
        cluster.forget();
        return Ok(false);
    }
    activity::set(format!("stopping the cluster at {endpoint}"));
    if !exits_within(cluster, timeout).await? {
        let timeout = span::show(timeout);
        if !console.is_json() {
            warn(format!("the cluster did not stop in {timeout}; killing it"));
        }
        signal(cluster, Signal::KILL)?;
        let has_exited = exits_within(cluster, CLEANUP_TIMEOUT).await?;
        ensure!(has_exited, "the cluster at {endpoint} cannot be killed");
    }
    cluster.forget();
    // The system may release the lock before it closes the ports.
    let since = Instant::now();
    while is_listening(reached(cluster.address)).await {
        let is_late = since.elapsed() > CLEANUP_TIMEOUT;
        ensure!(!is_late, "the cluster stopped, but {endpoint} is in use");
        tokio::time::sleep(POLL).await;
    }
    // With --record, the last lines are the result of checking the guarantees.
    let last = log.and_then(|it| std::io::read_to_string(it.take(SHOWN_LOG_BYTES)).ok());
    let last = last.map(|it| anstream::adapter::strip_str(&it).to_string());
    let lines = last.iter().flat_map(|it| it.lines());
    lines
        .filter(|line| *line != STOPPING)
        .for_each(|line| console.say(line));
    detached::discard_log(&cluster.log);
    console.say(format!("stopped the cluster at {endpoint}"));
    Ok(true)
}

/// Returns false if the cluster has exited.
fn signal(cluster: &Detached, signal: Signal) -> anyhow::Result<bool> {
    match cluster.process()?.map(|it| kill_process(it, signal)) {
        None | Some(Err(Errno::SRCH)) => Ok(false),
        Some(sent) => sent.map(|()| true).context("signalling the cluster"),
    }
}

async fn exits_within(cluster: &Detached, timeout: Duration) -> anyhow::Result<bool> {
    let since = Instant::now();
    while cluster.process()?.is_some() {
        if since.elapsed() >= timeout {
            return Ok(false);
        }
        tokio::time::sleep(POLL).await;
    }
    Ok(true)
}
