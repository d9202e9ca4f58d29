//! Work that nobody waits for, such as saving a state, leaves the CPU to requests.

use std::io;
use std::panic::resume_unwind;
use std::thread;

/// Runs `work` and blocks until it is done. It gets a thread of its own, because a thread cannot
/// raise its priority again.
pub(crate) fn at_low_priority<T: Send>(
    work: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    thread::scope(|scope| {
        let thread = thread::Builder::new().name("background".to_owned());
        let thread = thread.spawn_scoped(scope, || {
            // About a tenth of a contended core. Elsewhere this would slow the whole process.
            if cfg!(target_os = "linux")
                && let Err(error) = rustix::process::nice(10)
            {
                tracing::debug!(%error, "cannot lower the priority of a thread");
            }
            work()
        })?;
        thread.join().unwrap_or_else(|panic| resume_unwind(panic))
    })
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn only_the_work_has_the_low_priority() {
        let niceness = || Ok(rustix::process::getpriority_process(None)?);
        let before = niceness().unwrap();
        assert_eq!(at_low_priority(niceness).unwrap(), (before + 10).min(19));
        assert_eq!(niceness().unwrap(), before);
    }
}
