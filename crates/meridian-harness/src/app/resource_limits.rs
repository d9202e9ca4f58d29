//! Gives a child process the resource limits from before a cluster changed them.

use std::ffi::OsStr;
use std::sync::{LazyLock, Mutex, PoisonError};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::process::{Child, Command};

use crate::error::advice;

/// The limits on open files and core dumps from before a cluster changed them. Call this before
/// starting one.
pub fn original_limits() -> &'static Mutex<[(Resource, Rlimit); 2]> {
    static LIMITS: LazyLock<Mutex<[(Resource, Rlimit); 2]>> = LazyLock::new(|| {
        Mutex::new([Resource::Nofile, Resource::Core].map(|it| (it, getrlimit(it))))
    });
    &LIMITS
}

/// Starts a command with the resource limits that this process was started with.
///
/// # Errors
/// The program does not exist or cannot be executed.
pub fn spawn(command: &mut Command) -> anyhow::Result<Child> {
    ChildLimits::Inherited.spawn(command)
}

/// How a child gets its limit on open files. Setting it between fork and exec would need unsafe code.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ChildLimits {
    /// This process lowers its own limit while it spawns.
    Inherited,
    /// This process has too many open files for that, so a shell lowers it. A shell may drop variables
    /// with unusual names, which is why this is not the rule.
    SetByShell,
}

impl ChildLimits {
    pub fn command(program: &OsStr) -> (Command, ChildLimits) {
        let [(_, files), _] = *original_limits()
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let open = std::fs::read_dir("/dev/fd").map_or(0, Iterator::count) as u64;
        let Some(limit) = files.current.filter(|limit| open > limit / 2) else {
            return (Command::new(program), ChildLimits::Inherited);
        };
        let mut command = Command::new("/bin/sh");
        command
            .args(["-c", &format!("ulimit -Sn {limit}; exec \"$0\" \"$@\"")])
            .arg(program);
        (command, ChildLimits::SetByShell)
    }

    pub fn spawn(self, command: &mut Command) -> anyhow::Result<Child> {
        let original = original_limits().lock();
        let original = original.unwrap_or_else(PoisonError::into_inner);
        let current = original.map(|(resource, _)| (resource, getrlimit(resource)));
        set_limits(&[
            if self == ChildLimits::Inherited {
                original[0]
            } else {
                current[0]
            },
            original[1],
        ]);
        let child = command.spawn();
        set_limits(&current);
        child.map_err(|error| {
            let name = command.as_std().get_program().to_string_lossy();
            advice(
                format!("{name}: {error}"),
                "check that it is installed and on the PATH",
            )
        })
    }
}

fn set_limits(limits: &[(Resource, Rlimit); 2]) {
    for (resource, limit) in limits {
        if let Err(error) = setrlimit(*resource, *limit) {
            tracing::warn!(?resource, %error, "cannot set a resource limit");
        }
    }
}
