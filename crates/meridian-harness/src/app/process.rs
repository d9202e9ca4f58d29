//! Runs a command of the user, and ends every process that it has started.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::IsTerminal as _;
use std::os::fd::AsFd as _;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::app::capture::Capture;
use crate::app::capture::OutputTail;
use crate::app::env::AppEnv;
use crate::app::resource_limits::ChildLimits;

/// Where the application's output goes.
#[derive(Clone, Default)]
pub enum Output {
    /// To our own standard output and standard error.
    Inherit,
    /// All of it to standard error.
    #[default]
    Stderr,
    /// All of it into a file.
    File(PathBuf),
    Discard,
}

use crate::error::Interrupted;
use crate::interrupt::Interrupt;

/// The time between SIGTERM and SIGKILL.
const GRACE_PERIOD: Duration = Duration::from_secs(5);

/// Marks the processes of one command, also those that leave its process group.
const MARKER_VARIABLE: &str = "MERIDIAN_COMMAND_ID";

/// How a command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// By itself.
    Status(ExitStatus),
    TimedOut,
    Interrupted,
    /// A service has run until the end of the timeline.
    Stopped,
    /// A service has exited with code 0 before that.
    Premature,
}

impl Exit {
    /// Why the command did not succeed; nothing if it did.
    pub fn failure(self) -> Option<String> {
        match self {
            Exit::Status(status) if status.success() => None,
            Exit::Status(status) => Some(match status.code() {
                Some(code) => format!("exited with code {code}"),
                None => format!("was killed by {status}"),
            }),
            Exit::Stopped => None,
            Exit::Premature => Some("exited with code 0".into()),
            Exit::TimedOut => Some("exceeded its time limit".into()),
            Exit::Interrupted => Some("was interrupted".into()),
        }
    }

    /// The exit code that a shell would give.
    pub fn code(self) -> u8 {
        match self {
            Exit::Status(status) => match (status.code(), status.signal()) {
                (Some(code), _) => u8::try_from(code).unwrap_or(1),
                (None, signal) => 128 + u8::try_from(signal.unwrap_or(0)).unwrap_or(0),
            },
            Exit::Stopped => 0,
            Exit::Premature => 1,
            Exit::TimedOut => 124,
            Exit::Interrupted => Interrupted::EXIT_CODE,
        }
    }
}

/// Runs a command until it exits, or until `stop` says why it has to end.
pub(crate) async fn run_process(
    words: &[OsString],
    env: &AppEnv,
    output: &Output,
    tail: Option<&OutputTail>,
    stop: impl Future<Output = Exit>,
) -> anyhow::Result<Exit> {
    let (program, arguments) = words.split_first().context("the command is empty")?;
    let (mut command, limits) = ChildLimits::command(program);
    for name in &env.unset {
        command.env_remove(name);
    }
    let (stdout, stderr) = output_files(output)?;
    match tail {
        Some(_) => command.stdout(Stdio::piped()).stderr(Stdio::piped()),
        None => command
            .stdout(stdout.try_clone()?)
            .stderr(stderr.try_clone()?),
    };
    let marker = uuid::Uuid::new_v4().simple().to_string();
    command
        .args(arguments)
        .envs(&env.set)
        .env(MARKER_VARIABLE, &marker)
        .stdin(Stdio::null())
        .process_group(0);
    let mut child = limits.spawn(&mut command)?;
    let mut processes = Processes {
        group: child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)),
        marker: Some(marker),
    };
    let mut capture = tail.map(Capture::new);
    if let (Some(capture), Some(out), Some(err)) =
        (&mut capture, child.stdout.take(), child.stderr.take())
    {
        capture.copy(out, stdout);
        capture.copy(err, stderr);
    }
    let exit = tokio::select! {
        status = child.wait() => {
            // A command that ends by itself may leave a daemon on purpose, as build tools do.
            processes.marker = None;
            Exit::Status(status?)
        }
        exit = stop => exit,
    };
    processes.signal(Signal::TERM);
    // Whatever is left after this is killed.
    let _ = tokio::time::timeout(GRACE_PERIOD, child.wait()).await;
    drop(processes);
    child.wait().await?;
    if let Some(capture) = capture {
        capture.finish().await;
    }
    Ok(exit)
}

/// Where a command's standard output and standard error go.
fn output_files(output: &Output) -> std::io::Result<(File, File)> {
    let stderr: File = match output {
        Output::Inherit | Output::Stderr => std::io::stderr().as_fd().try_clone_to_owned()?.into(),
        Output::File(path) => File::create(path)?,
        Output::Discard => File::options().write(true).open("/dev/null")?,
    };
    let stdout = match output {
        Output::Inherit => std::io::stdout().as_fd().try_clone_to_owned()?.into(),
        Output::Stderr | Output::File(_) | Output::Discard => stderr.try_clone()?,
    };
    Ok((stdout, stderr))
}

/// Runs a line of `sh` in the user's own environment.
///
/// # Errors
/// The shell cannot be started, or the output cannot be written.
pub async fn run_shell(
    line: &OsStr,
    output: &Output,
    interrupt: &Interrupt,
) -> anyhow::Result<Exit> {
    let words = ["sh".into(), "-c".into(), line.to_owned()];
    let stop = async {
        interrupt.exceeds(0).await;
        Exit::Interrupted
    };
    run_process(&words, &AppEnv::default(), output, None, stop).await
}

/// Input that waits for the command would be lost without a word.
pub(crate) fn unread_input_warning() -> Option<String> {
    let input = std::io::stdin();
    let has_data =
        !input.is_terminal() && rustix::io::ioctl_fionread(&input).is_ok_and(|it| it > 0);
    has_data.then(|| "the command's standard input is closed, because it may run more than once: redirect it inside, as in `-- sh -c 'COMMAND < FILE'`".into())
}

/// A command with its descendants. Dropping it kills them.
struct Processes {
    group: Option<Pid>,
    marker: Option<String>,
}

impl Processes {
    /// An error of `kill` means that the process has already ended.
    fn signal(&self, signal: Signal) {
        if let Some(group) = self.group {
            let _ = kill_process_group(group, signal);
        }
        let marked = self.marker.iter().flat_map(|it| marked_processes(it));
        for pid in marked.filter(|pid| rustix::process::getpgid(Some(*pid)).ok() != self.group) {
            let _ = kill_process(pid, signal);
        }
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
    }
}

/// The processes that have inherited this marker. Finds none on a system without `/proc`.
fn marked_processes(marker: &str) -> Vec<Pid> {
    let wanted = format!("{MARKER_VARIABLE}={marker}");
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let marked = entries.filter_map(|entry| {
        let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
        let environment = std::fs::read(entry.path().join("environ")).ok()?;
        let mut variables = environment.split(|byte| *byte == 0);
        variables.any(|it| it == wanted.as_bytes()).then_some(pid)
    });
    marked.collect()
}
