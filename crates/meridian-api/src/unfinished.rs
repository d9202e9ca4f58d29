//! `Unfinished`: the requests whose bodies a process waits for. Together they may hold only so much.
//! The oldest make room for new ones, so that those who never finish cannot lock out those who do.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

/// What they may hold together.
const BYTES_MAX: usize = 64 << 20;

/// See the module. Clones are the same requests.
#[derive(Clone, Default)]
pub(crate) struct Unfinished(Arc<Mutex<Requests>>);

#[derive(Default)]
struct Requests {
    /// Oldest first: what each holds, and who waits for it.
    by_age: BTreeMap<u64, (usize, Waker)>,
    bytes: usize,
    next: u64,
}

/// The room of one request, until this is dropped.
pub(crate) struct Room {
    all: Unfinished,
    number: u64,
}

impl Unfinished {
    pub(crate) fn bytes(&self) -> usize {
        self.lock().bytes
    }

    /// Adds a request that holds nothing yet.
    pub(crate) fn add(&self) -> Room {
        let mut all = self.lock();
        let number = all.next;
        all.next += 1;
        all.by_age.insert(number, (0, Waker::noop().clone()));
        Room {
            all: self.clone(),
            number,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Requests> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Room {
    /// The request holds so much now. False if it has lost its room; if it loses it later, the
    /// waker is woken.
    pub(crate) fn hold(&self, bytes: usize, waker: &Waker) -> bool {
        let mut all = self.all.lock();
        let Some(own) = all.by_age.get_mut(&self.number) else {
            return false;
        };
        let (before, _) = std::mem::replace(own, (bytes, waker.clone()));
        all.bytes = all.bytes - before + bytes;
        while all.bytes > BYTES_MAX
            && let Some((_, (bytes, waker))) = all.by_age.pop_first()
        {
            all.bytes -= bytes;
            waker.wake();
        }
        true
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        let mut all = self.all.lock();
        if let Some((bytes, _)) = all.by_age.remove(&self.number) {
            all.bytes -= bytes;
        }
    }
}
