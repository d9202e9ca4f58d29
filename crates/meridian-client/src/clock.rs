//! The time of one command: real time, plus what the cluster has skipped for it.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

/// Clones are the same clock.
#[derive(Clone)]
pub struct CommandClock {
    started: Instant,
    pub(crate) timeout: Option<Duration>,
    pub(crate) skipped: watch::Sender<Duration>,
}

impl CommandClock {
    pub fn start(timeout: Option<Duration>) -> CommandClock {
        CommandClock {
            started: Instant::now(),
            timeout,
            skipped: watch::Sender::default(),
        }
    }

    pub fn real(&self) -> Duration {
        self.started.elapsed()
    }

    pub fn skipped(&self) -> Duration {
        *self.skipped.borrow()
    }

    pub fn elapsed(&self) -> Duration {
        self.real() + self.skipped()
    }

    pub(crate) fn time_left(&self) -> Duration {
        self.timeout
            .unwrap_or(Duration::MAX)
            .saturating_sub(self.elapsed())
    }

    /// Waits until the command's timeout has passed.
    pub async fn timed_out(&self) {
        let mut skips = self.skipped.subscribe();
        while !self.time_left().is_zero() {
            let _ = tokio::time::timeout(self.time_left(), skips.changed()).await;
        }
    }
}
