//! `Crowd`: the clients that are connected to a process. When there are too many, those that ask for
//! nothing have to go, and others wait until there is room.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

use crate::unfinished::Unfinished;

/// How long a client may take to finish what it has begun: the handshake of TLS, the head of a
/// request, or its body.
pub(crate) const FINISH_WITHIN: Duration = Duration::from_secs(20);

/// How long a client may ask for nothing while others wait.
const IDLE_MAX: Duration = Duration::from_secs(1);

/// See the module. Clones are the same crowd.
#[derive(Clone)]
pub struct Crowd {
    max: usize,
    free: Arc<Semaphore>,
    is_dense: watch::Sender<bool>,
    pub(crate) unfinished: Unfinished,
    /// By [`Dropped`].
    dropped: Arc<[AtomicU64; 3]>,
}

/// Why a connection or a request was given up.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Dropped {
    /// The client asked for nothing while others waited.
    Idle,
    /// It did not finish in time.
    Slow,
    /// It had not finished when younger requests needed its room.
    NoRoom,
}

/// A client's place in it.
pub(crate) struct Place {
    taken: Option<OwnedSemaphorePermit>,
    asked: Arc<Asked>,
}

/// What a client has asked for.
pub(crate) struct Asked {
    pub(crate) crowd: Crowd,
    in_all: AtomicUsize,
    unanswered: AtomicUsize,
}

/// One request, until it is answered.
pub(crate) struct Asking(Arc<Asked>);

impl Crowd {
    /// Room for so many clients.
    pub fn new(max: usize) -> Crowd {
        Crowd {
            max,
            free: Arc::new(Semaphore::new(max)),
            is_dense: watch::Sender::new(false),
            unfinished: Unfinished::default(),
            dropped: Arc::default(),
        }
    }

    /// How many there are.
    pub fn connected(&self) -> usize {
        self.max - self.free.available_permits()
    }

    /// How many there may be.
    pub fn max(&self) -> usize {
        self.max
    }

    /// What requests hold whose bodies have not come in whole.
    pub fn unfinished_bytes(&self) -> usize {
        self.unfinished.bytes()
    }

    /// How many connections and requests were given up, for each reason.
    pub fn dropped(&self) -> [(&'static str, u64); 3] {
        let reasons = [
            ("idle", Dropped::Idle),
            ("slow", Dropped::Slow),
            ("no_room", Dropped::NoRoom),
        ];
        reasons.map(|(name, why)| (name, self.dropped[why as usize].load(Ordering::Relaxed)))
    }

    pub(crate) fn count(&self, why: Dropped) {
        self.dropped[why as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until there is room.
    pub(crate) async fn enter(&self) -> Place {
        let taken = self.free.clone().acquire_owned().await;
        self.look();
        Place {
            taken: Some(taken.expect("nobody closes it")),
            asked: Arc::new(Asked {
                crowd: self.clone(),
                in_all: AtomicUsize::new(0),
                unanswered: AtomicUsize::new(0),
            }),
        }
    }

    fn look(&self) {
        let dense = self.connected() > self.max / 8 * 7;
        self.is_dense
            .send_if_modified(|was| std::mem::replace(was, dense) != dense);
    }
}

impl Place {
    /// What the client asks for.
    pub(crate) fn asked(&self) -> Arc<Asked> {
        self.asked.clone()
    }

    /// Waits until others need the place more.
    pub(crate) async fn is_needed(&self) {
        let mut is_dense = self.asked.crowd.is_dense.subscribe();
        loop {
            // The crowd holds the sender.
            let _ = is_dense.wait_for(|is_dense| *is_dense).await;
            let before = self.asked.in_all.load(Ordering::Relaxed);
            tokio::time::sleep(IDLE_MAX).await;
            let is_idle =
                self.asked.is_answered() && self.asked.in_all.load(Ordering::Relaxed) == before;
            if is_idle && *is_dense.borrow() {
                return self.asked.crowd.count(Dropped::Idle);
            }
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.taken = None;
        self.asked.crowd.look();
    }
}

impl Asked {
    /// Whether no request is under way.
    pub(crate) fn is_answered(&self) -> bool {
        self.unanswered.load(Ordering::Relaxed) == 0
    }
}

impl Asking {
    pub(crate) fn begin(asked: Arc<Asked>) -> Asking {
        asked.in_all.fetch_add(1, Ordering::Relaxed);
        asked.unanswered.fetch_add(1, Ordering::Relaxed);
        Asking(asked)
    }
}

impl Drop for Asking {
    fn drop(&mut self) {
        self.0.unanswered.fetch_sub(1, Ordering::Relaxed);
    }
}
