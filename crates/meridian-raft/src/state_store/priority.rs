//! Work that nobody waits for, such as saving a state, leaves the CPU to requests.

use std::io;
use std::sync::mpsc;
use std::thread;

type Work = Box<dyn FnOnce() + Send>;

/// A thread of its own, because a thread cannot raise its priority again. It starts with its first
/// work, and ends when this is dropped.
///
/// Reuse it for work that allocates much. glibc may give each new thread another malloc arena, and
/// each arena keeps the memory that was freed in it.
#[derive(Default)]
pub(crate) struct LowPriorityThread(Option<mpsc::Sender<Work>>);

impl LowPriorityThread {
    /// Runs `work` and blocks until it is done.
    pub(crate) fn run<T: Send + 'static>(
        &mut self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let queue = self.0.take().map_or_else(start, Ok)?;
        let (sender, result) = mpsc::channel();
        // Work that is not taken drops its sender.
        let _ = queue.send(Box::new(move || drop(sender.send(work()))));
        let panicked = |_| io::Error::other("the background thread panicked");
        let result = result.recv().map_err(panicked)?;
        self.0 = Some(queue);
        result
    }
}

fn start() -> io::Result<mpsc::Sender<Work>> {
    let (sender, queue) = mpsc::channel::<Work>();
    let thread = thread::Builder::new().name("background".to_owned());
    thread.spawn(move || {
        // About a tenth of a contended core. Elsewhere this would slow the whole process.
        if cfg!(target_os = "linux")
            && let Err(error) = rustix::process::nice(10)
        {
            tracing::debug!(%error, "cannot lower the priority of a thread");
        }
        queue.into_iter().for_each(|work| work());
    })?;
    Ok(sender)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn only_the_work_has_the_low_priority() {
        let niceness = || Ok(rustix::process::getpriority_process(None)?);
        let before = niceness().unwrap();
        let lowered = LowPriorityThread::default().run(niceness).unwrap();
        assert_eq!(lowered, (before + 10).min(19));
        assert_eq!(niceness().unwrap(), before);
    }

    #[test]
    fn the_thread_is_reused_until_it_panics() {
        let id = || Ok(thread::current().id());
        let mut background = LowPriorityThread::default();
        let first = background.run(id).unwrap();
        assert_eq!(background.run(id).unwrap(), first);
        background.run::<()>(|| panic!("a bug")).unwrap_err();
        assert_ne!(background.run(id).unwrap(), first);
    }
}
