//! Tells the observer that calls have finished since its last sum, so that it need not poll.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

#[derive(Default)]
pub struct UncountedCalls {
    are_there: AtomicBool,
    first: Notify,
}

impl UncountedCalls {
    /// A call has finished, and is in the metrics. For all but the first, this is one read.
    pub fn note(&self) {
        if !self.are_there.load(Ordering::SeqCst) {
            self.are_there.store(true, Ordering::SeqCst);
            self.first.notify_one();
        }
    }

    /// Call this before reading the metrics.
    pub fn clear(&self) {
        self.are_there.store(false, Ordering::SeqCst);
    }

    pub fn are_there(&self) -> bool {
        self.are_there.load(Ordering::SeqCst)
    }

    /// Waits until there are some. Only one task may wait.
    pub async fn wait(&self) {
        while !self.are_there() {
            self.first.notified().await;
        }
    }
}
