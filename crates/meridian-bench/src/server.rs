//! `Server`: one server process, as the process that measures it sees it.

use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use crate::process;
use crate::program::Program;

/// How long a server may take for each step of its start or end.
const STEP_TIME_MAX: Duration = Duration::from_secs(120);

/// A process is at rest when it has used less CPU time than this share of the
/// time over which it was observed.
const REST_SHARE: f64 = 0.1;

/// How long a process is observed.
const REST_OBSERVED: Duration = Duration::from_millis(500);

/// A server process; it ends with this value.
pub struct Server {
    child: Child,
    input: ChildStdin,
    /// Open, so that the process can still print.
    _output: Lines<BufReader<ChildStdout>>,
    start_time: Duration,
    address: String,
    pid: u32,
}

impl Server {
    /// Handlers that do nothing.
    ///
    /// # Errors
    /// The process does not start.
    pub async fn null() -> anyhow::Result<Server> {
        Server::simple("serve-null").await
    }

    /// An Encrypt that checks nothing.
    ///
    /// # Errors
    /// The process does not start.
    pub async fn floor() -> anyhow::Result<Server> {
        Server::simple("serve-floor").await
    }

    async fn simple(command: &str) -> anyhow::Result<Server> {
        Server::start(Command::new(std::env::current_exe()?).arg(command)).await
    }

    /// A cluster that is ready and at rest.
    ///
    /// # Errors
    /// The process does not start.
    pub async fn cluster(
        regions: &[&str],
        nodes_per_region: u64,
        data_dir: &Path,
    ) -> anyhow::Result<Server> {
        let mut command = cluster_command(regions, nodes_per_region, Some(data_dir))?;
        let server = Server::start(&mut command).await?;
        server.rest().await?;
        Ok(server)
    }

    /// A cluster that begins with what a seed file says, ready and at rest.
    ///
    /// # Errors
    /// The process does not start, or does not take the seed.
    pub async fn seeded(
        regions: &[&str],
        nodes_per_region: u64,
        data_dir: &Path,
        seed: &Path,
    ) -> anyhow::Result<Server> {
        let mut command = cluster_command(regions, nodes_per_region, Some(data_dir))?;
        let server = Server::start(command.arg("--seed-file").arg(seed)).await?;
        server.rest().await?;
        Ok(server)
    }

    /// A cluster without a data directory, as soon as it is ready.
    ///
    /// # Errors
    /// The process does not start.
    pub async fn ephemeral_cluster(
        regions: &[&str],
        nodes_per_region: u64,
    ) -> anyhow::Result<Server> {
        Server::start(&mut cluster_command(regions, nodes_per_region, None)?).await
    }

    /// Starts a process that prints its endpoint when it is ready, as `meridian up --output json` does.
    ///
    /// # Errors
    /// The process ends, or takes too long.
    pub async fn start(command: &mut Command) -> anyhow::Result<Server> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let began = Instant::now();
        let mut child = command.kill_on_drop(true).spawn()?;
        let output = child.stdout.take().context("its output is a pipe")?;
        let mut output = BufReader::new(output).lines();
        let line = tokio::time::timeout(STEP_TIME_MAX, output.next_line()).await;
        let line = line.context("a server did not become ready")??;
        let ready: serde_json::Value = serde_json::from_str(&line.context("a server has ended")?)?;
        let endpoint = ready["endpoint"].as_str().context("no endpoint")?;
        Ok(Server {
            start_time: began.elapsed(),
            address: endpoint.trim_start_matches("http://").to_owned(),
            pid: child.id().context("a server has ended")?,
            input: child.stdin.take().context("its input is a pipe")?,
            _output: output,
            child,
        })
    }

    /// Waits until the process has done what it does after its start.
    ///
    /// # Errors
    /// It stays busy.
    pub async fn rest(&self) -> anyhow::Result<()> {
        let until = Instant::now() + STEP_TIME_MAX;
        while Instant::now() < until {
            let before = process::cpu_micros(self.pid)?;
            tokio::time::sleep(REST_OBSERVED).await;
            let used = process::cpu_micros(self.pid)? - before;
            if (used as f64) < REST_OBSERVED.as_micros() as f64 * REST_SHARE {
                return Ok(());
            }
        }
        anyhow::bail!("a server does not come to rest")
    }

    /// Where it listens: `host:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// From the start of the process until it was ready.
    pub fn start_time(&self) -> Duration {
        self.start_time
    }

    /// Its process ID.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Its resident memory in bytes.
    ///
    /// # Errors
    /// It has ended.
    pub fn resident_bytes(&self) -> anyhow::Result<u64> {
        process::resident_bytes(self.pid)
    }

    /// Ends it in good order.
    ///
    /// # Errors
    /// It does not end, or fails.
    pub async fn stop(mut self) -> anyhow::Result<()> {
        drop(self.input);
        let ended = tokio::time::timeout(STEP_TIME_MAX, self.child.wait()).await;
        let status = ended.context("a server did not stop")??;
        anyhow::ensure!(status.success(), "a server failed: {status}");
        Ok(())
    }
}

/// `meridian up` on a free port, in memory if there is no directory.
pub fn up_command(program: &Path, data_dir: Option<&Path>) -> Command {
    let mut command = Command::new(program);
    command.args(["up", "--attached", "--listen=127.0.0.1:0", "--output=json"]);
    match data_dir {
        Some(directory) => command.arg("--data-dir").arg(directory),
        None => command.arg("--ephemeral"),
    };
    command
}

/// The same for the measured program, with a size.
///
/// # Errors
/// There is no program.
pub fn cluster_command(
    regions: &[&str],
    nodes_per_region: u64,
    data_dir: Option<&Path>,
) -> anyhow::Result<Command> {
    let mut command = up_command(Program::find()?.path(), data_dir);
    command.arg(format!("--regions={}", regions.join(",")));
    command.arg(format!("--nodes-per-region={nodes_per_region}"));
    Ok(command)
}

/// A directory for data on the disk of the working directory, since a temporary
/// directory may be in memory. It goes away with its value.
///
/// # Errors
/// The directory cannot be made.
pub fn data_directory() -> anyhow::Result<tempfile::TempDir> {
    let builder = tempfile::Builder::new()
        .prefix("meridian-bench-")
        .tempdir_in(".");
    builder.context("making a data directory in the working directory")
}
