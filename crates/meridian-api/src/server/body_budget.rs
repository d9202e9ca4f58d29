//! `BodyBudget`: limits the memory of all requests whose bodies are incomplete. The oldest are
//! dropped first, so that clients that never finish cannot lock out those that do.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

/// The limit for all requests of a process.
const BYTES_MAX: usize = 64 << 20;

/// Clones share the same budget.
#[derive(Clone, Default)]
pub(super) struct BodyBudget(Arc<Mutex<Requests>>);

#[derive(Default)]
struct Requests {
    /// The bytes and the waker of each request, oldest first.
    by_age: BTreeMap<u64, (usize, Waker)>,
    bytes: usize,
    next: u64,
}

/// One request's share of the budget, until it is dropped.
pub(super) struct Reservation {
    budget: BodyBudget,
    number: u64,
}

impl BodyBudget {
    pub(super) fn bytes(&self) -> usize {
        self.lock().bytes
    }

    /// Adds a request that holds nothing yet.
    pub(super) fn reserve(&self) -> Reservation {
        let mut all = self.lock();
        let number = all.next;
        all.next += 1;
        all.by_age.insert(number, (0, Waker::noop().clone()));
        Reservation {
            budget: self.clone(),
            number,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Requests> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Reservation {
    /// Sets the size of the reservation. Returns false if it was evicted, and wakes `waker` if that
    /// happens later.
    pub(super) fn resize(&self, bytes: usize, waker: &Waker) -> bool {
        let mut all = self.budget.lock();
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

impl Drop for Reservation {
    fn drop(&mut self) {
        let mut all = self.budget.lock();
        if let Some((bytes, _)) = all.by_age.remove(&self.number) {
            all.bytes -= bytes;
        }
    }
}
