//! `ConnectionLimiter`: limits the client connections of a process. Near the limit, idle connections
//! are closed. At the limit, new ones wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use crate::server::body_budget::BodyBudget;

/// How long a client may take for a TLS handshake, the head of a request, or its body.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// How long a connection may be idle near the limit.
const IDLE_MAX: Duration = Duration::from_secs(1);

/// Clones share the same limit.
#[derive(Clone)]
pub struct ConnectionLimiter {
    max: usize,
    free: Arc<Semaphore>,
    is_nearly_full: watch::Sender<bool>,
    pub(super) body_budget: BodyBudget,
    /// Indexed by [`DropReason`].
    dropped: Arc<[AtomicU64; 3]>,
}

/// Why a connection or a request was dropped.
#[derive(Clone, Copy, Debug)]
pub(super) enum DropReason {
    /// The connection was idle near the limit.
    Idle,
    /// It exceeded [`READ_TIMEOUT`].
    Slow,
    /// Its body was incomplete when newer requests needed the memory.
    NoRoom,
}

/// The right to keep one connection open.
pub(super) struct Permit {
    slot: Option<OwnedSemaphorePermit>,
    counts: Arc<RequestCounts>,
}

/// The requests of one connection.
pub(super) struct RequestCounts {
    pub(super) limiter: ConnectionLimiter,
    total: AtomicUsize,
    in_flight: AtomicUsize,
}

/// Counts a request as in flight until it is dropped.
pub(super) struct InFlightGuard(Arc<RequestCounts>);

impl ConnectionLimiter {
    /// Allows this many connections.
    pub fn new(max: usize) -> ConnectionLimiter {
        ConnectionLimiter {
            max,
            free: Arc::new(Semaphore::new(max)),
            is_nearly_full: watch::Sender::new(false),
            body_budget: BodyBudget::default(),
            dropped: Arc::default(),
        }
    }

    /// The number of open connections.
    pub fn connected(&self) -> usize {
        self.max - self.free.available_permits()
    }

    /// The limit.
    pub fn max(&self) -> usize {
        self.max
    }

    /// The memory held by requests whose bodies are incomplete.
    pub fn unfinished_bytes(&self) -> usize {
        self.body_budget.bytes()
    }

    /// How many connections and requests were dropped, for each reason.
    pub fn dropped(&self) -> [(&'static str, u64); 3] {
        let reasons = [
            ("idle", DropReason::Idle),
            ("slow", DropReason::Slow),
            ("no_room", DropReason::NoRoom),
        ];
        reasons.map(|(name, why)| (name, self.dropped[why as usize].load(Ordering::Relaxed)))
    }

    pub(super) fn count_drop(&self, why: DropReason) {
        self.dropped[why as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until another connection is allowed.
    pub(super) async fn acquire(&self) -> Permit {
        let slot = self.free.clone().acquire_owned().await;
        self.update_is_nearly_full();
        Permit {
            slot: Some(slot.expect("the semaphore is never closed")),
            counts: Arc::new(RequestCounts {
                limiter: self.clone(),
                total: AtomicUsize::new(0),
                in_flight: AtomicUsize::new(0),
            }),
        }
    }

    fn update_is_nearly_full(&self) {
        let is_now = self.connected() > self.max / 8 * 7;
        self.is_nearly_full
            .send_if_modified(|was| std::mem::replace(was, is_now) != is_now);
    }
}

impl Permit {
    pub(super) fn counts(&self) -> Arc<RequestCounts> {
        self.counts.clone()
    }

    /// Waits until the connection is idle near the limit, and must close.
    pub(super) async fn revoked(&self) {
        let counts = &self.counts;
        let mut is_nearly_full = counts.limiter.is_nearly_full.subscribe();
        loop {
            // This cannot fail, because the limiter holds the sender.
            let _ = is_nearly_full.wait_for(|it| *it).await;
            let before = counts.total.load(Ordering::Relaxed);
            tokio::time::sleep(IDLE_MAX).await;
            let was_idle = counts.is_idle() && counts.total.load(Ordering::Relaxed) == before;
            if was_idle && *is_nearly_full.borrow() {
                return counts.limiter.count_drop(DropReason::Idle);
            }
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.slot = None;
        self.counts.limiter.update_is_nearly_full();
    }
}

impl RequestCounts {
    /// Whether no request is in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.in_flight.load(Ordering::Relaxed) == 0
    }
}

impl InFlightGuard {
    pub(super) fn new(counts: Arc<RequestCounts>) -> InFlightGuard {
        counts.total.fetch_add(1, Ordering::Relaxed);
        counts.in_flight.fetch_add(1, Ordering::Relaxed);
        InFlightGuard(counts)
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.0.in_flight.fetch_sub(1, Ordering::Relaxed);
    }
}
