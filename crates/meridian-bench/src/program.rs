//! Runs the `meridian` program, and measures its time and memory.

pub mod up;

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context as _;

use crate::benchmarks::memory::mib;
use crate::load::median;
use crate::process::{cpu_micros, peak_resident_bytes};

/// How often the memory of the running program is read.
const POLL: Duration = Duration::from_millis(2);

const PATH_VARIABLE: &str = "MERIDIAN_BIN";

/// The `meridian` program.
pub struct Program(PathBuf);

/// What a run cost.
#[derive(Clone, Copy, Debug)]
pub struct Cost {
    /// From its start to its end.
    pub seconds: f64,
    /// The CPU time of its own process, which a busy machine changes less.
    pub cpu_seconds: f64,
    /// The most resident memory of its own process.
    pub peak_bytes: u64,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (seconds, cpu, mib) = (self.seconds, self.cpu_seconds, mib(self.peak_bytes));
        write!(f, "{seconds:.2} s, {cpu:.2} s CPU, {mib:.0} MiB")
    }
}

impl Program {
    /// Under `cargo run`, builds the default program with this one's profile, so that no outdated
    /// build is measured.
    ///
    /// # Errors
    /// It does not compile.
    pub fn build() -> anyhow::Result<()> {
        let (None, Some(cargo)) = (std::env::var_os(PATH_VARIABLE), std::env::var_os("CARGO"))
        else {
            return Ok(());
        };
        let mut cargo = Command::new(cargo);
        cargo.args(["build", "--package", "meridian"]);
        if let Some(profile) = default_path()?.parent().and_then(Path::file_name)
            && profile != "debug"
        {
            cargo.arg("--profile").arg(profile);
        }
        anyhow::ensure!(cargo.status()?.success(), "cannot build meridian");
        Ok(())
    }

    /// The one in `MERIDIAN_BIN`, or else the one beside this program.
    ///
    /// # Errors
    /// It does not exist.
    pub fn find() -> anyhow::Result<Program> {
        let path = match std::env::var_os(PATH_VARIABLE) {
            Some(named) => named.into(),
            None => default_path()?,
        };
        let found = path.canonicalize().map(Program);
        found.with_context(|| format!("cannot find {}", path.display()))
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Runs it in a directory: `up` until the cluster is ready, and any other command to its end.
    ///
    /// # Errors
    /// It cannot be started, or fails.
    pub async fn run(&self, directory: &Path, arguments: &[&str]) -> anyhow::Result<Cost> {
        let (output, errors) = (directory.join("stdout"), directory.join("stderr"));
        let is_server = arguments.first() == Some(&"up");
        let is_ready = || std::fs::read_to_string(&output).is_ok_and(|it| it.contains("\nready:"));
        let started = Instant::now();
        let mut child = Command::new(&self.0)
            .args(arguments)
            .current_dir(directory)
            .stdin(Stdio::null())
            .stdout(std::fs::File::create(&output)?)
            .stderr(std::fs::File::create(&errors)?)
            .spawn()
            .with_context(|| format!("starting {}", self.0.display()))?;
        let (mut peak_bytes, mut cpu) = (0, 0);
        let status = loop {
            // A process that has just ended has no memory to read.
            peak_bytes = peak_resident_bytes(child.id()).unwrap_or(peak_bytes);
            cpu = cpu_micros(child.id()).unwrap_or(cpu);
            match child.try_wait()? {
                Some(status) => break Some(status),
                None if is_server && is_ready() => break None,
                None => tokio::time::sleep(POLL).await,
            }
        };
        let seconds = started.elapsed().as_secs_f64();
        if let Some(status) = status {
            let (line, errors) = (arguments.join(" "), std::fs::read_to_string(errors)?);
            anyhow::ensure!(status.success(), "`meridian {line}`: {status}\n{errors}");
        } else {
            child.kill()?;
            child.wait()?;
        }
        Ok(Cost {
            seconds,
            cpu_seconds: Duration::from_micros(cpu).as_secs_f64(),
            peak_bytes,
        })
    }

    /// Runs two commands in turns. Gives the cost of each, and the time of the first in terms of the
    /// second: times are medians over the rounds, and memory is the highest.
    ///
    /// # Errors
    /// As [`Program::run`].
    pub async fn compare(
        &self,
        directory: &Path,
        rounds: u32,
        [one, other]: [&[&str]; 2],
    ) -> anyhow::Result<([Cost; 2], f64)> {
        let mut pairs = Vec::new();
        for _ in 0..rounds {
            pairs.push([
                self.run(directory, one).await?,
                self.run(directory, other).await?,
            ]);
        }
        let costs = [0, 1].map(|side| Cost {
            seconds: median(pairs.iter().map(|it| it[side].seconds)),
            cpu_seconds: median(pairs.iter().map(|it| it[side].cpu_seconds)),
            peak_bytes: pairs
                .iter()
                .map(|it| it[side].peak_bytes)
                .max()
                .unwrap_or(0),
        });
        let ratios = pairs.iter().map(|[one, other]| one.seconds / other.seconds);
        Ok((costs, median(ratios)))
    }
}

fn default_path() -> std::io::Result<PathBuf> {
    Ok(std::env::current_exe()?.with_file_name("meridian"))
}
