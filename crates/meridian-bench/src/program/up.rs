//! `meridian up` as users run it, and what it is compared with.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use crate::http1::Http1;
use crate::program::Program;

/// Names another `meridian` program to compare with, such as the previous release.
const BASELINE_VARIABLE: &str = "MERIDIAN_BASELINE_BIN";

/// How long a start or a stop may take.
const TIMEOUT: Duration = Duration::from_secs(120);

/// One side of a comparison: a program, and the size of its cluster.
pub struct UpCommand {
    /// For the report.
    pub name: &'static str,
    program: PathBuf,
    arguments: &'static [&'static str],
}

impl UpCommand {
    /// The default cluster of nine nodes, and the other side: the same in the baseline program, or
    /// without one, a single node.
    pub fn sides(program: &Program) -> [UpCommand; 2] {
        let own = UpCommand {
            name: "nine nodes",
            program: program.path().to_owned(),
            arguments: &[],
        };
        let other = match std::env::var_os(BASELINE_VARIABLE) {
            Some(baseline) => UpCommand {
                name: "baseline",
                program: baseline.into(),
                arguments: &[],
            },
            None => UpCommand {
                name: "one node",
                program: own.program.clone(),
                arguments: &["--regions", "us-east-1", "--nodes-per-region", "1"],
            },
        };
        [own, other]
    }

    /// Starts the cluster, in memory if there is no directory, and waits until it is healthy.
    ///
    /// # Errors
    /// It does not start.
    pub async fn start(&self, data_dir: Option<&Path>) -> anyhow::Result<RunningUp> {
        let mut command = Command::new(&self.program);
        command.args(["up", "--attached", "--listen", "127.0.0.1:0"]);
        match data_dir {
            Some(directory) => command.arg("--data-dir").arg(directory),
            None => command.arg("--ephemeral"),
        };
        command.args(self.arguments).env("NO_COLOR", "1");
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let began = Instant::now();
        let mut child = command
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("starting {}", self.program.display()))?;
        let output = child.stdout.take().context("its output is a pipe")?;
        let mut output = BufReader::new(output).lines();
        let healthy = async {
            let line = output.next_line().await?.unwrap_or_default();
            let address = line.split(' ').find_map(|it| it.strip_prefix("http://"));
            let address = address.context("`meridian up` has printed no address")?;
            wait_until_healthy(address)
                .await
                .map(|()| address.to_owned())
        };
        let healthy = tokio::time::timeout(TIMEOUT, healthy).await;
        let address = healthy.context("`meridian up` does not become healthy")??;
        Ok(RunningUp {
            start_time: began.elapsed(),
            pid: child.id().context("`meridian up` has ended")?,
            address,
            child,
            _output: output,
        })
    }
}

/// A cluster that is healthy. It is killed with this value.
pub struct RunningUp {
    /// From the start of the process until `GET /health` was answered with 200.
    pub start_time: Duration,
    pub pid: u32,
    /// The cluster endpoint: `host:port`.
    pub address: String,
    child: Child,
    /// Open, so that the program can print the rest.
    _output: Lines<BufReader<ChildStdout>>,
}

impl RunningUp {
    /// Stops it in good order.
    ///
    /// # Errors
    /// It does not end, or fails.
    pub async fn stop(mut self) -> anyhow::Result<()> {
        // Waiting closes its input, at which `--attached` stops.
        let ended = tokio::time::timeout(TIMEOUT, self.child.wait()).await;
        let status = ended.context("`meridian up` did not stop")??;
        anyhow::ensure!(status.success(), "`meridian up` failed: {status}");
        Ok(())
    }
}

/// Asks until every region has a leader.
///
/// # Errors
/// Nobody listens there.
pub async fn wait_until_healthy(address: &str) -> anyhow::Result<()> {
    let request = format!("GET /health HTTP/1.1\r\nHost: {address}\r\n\r\n");
    let mut client = Http1::connect(address, request.into()).await?;
    while client.send().await.is_err() {
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    Ok(())
}
