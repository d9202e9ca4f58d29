//! Limits how many tests run clusters at once, whatever `--test-threads` says.
//!
//! Cargo runs one test binary at a time, and each test has its own thread.

use std::cell::RefCell;
use std::num::NonZero;
use std::sync::{Arc, Condvar, Mutex, PoisonError, Weak};

/// A test waits for its cluster most of the time.
const TESTS_PER_CORE: usize = 2;

static USED_SLOTS: Mutex<usize> = Mutex::new(0);
static SLOTS_RELEASED: Condvar = Condvar::new();

thread_local! {
    static PERMIT_OF_TEST: RefCell<Weak<ClusterPermit>> = const { RefCell::new(Weak::new()) };
}

/// Allows a test to run clusters until it is dropped.
pub struct ClusterPermit {
    slots: usize,
}

/// Waits until no other test runs a cluster, and keeps it so. A test that depends on timing calls
/// this before it starts its own.
#[must_use = "other tests start when the permit is dropped"]
pub fn run_alone() -> Arc<ClusterPermit> {
    assert!(held_permit().is_none(), "the test already has a cluster");
    acquire(all_slots())
}

/// All clusters of a test share one permit, so that a test never waits for itself.
pub(crate) fn shared_permit() -> Arc<ClusterPermit> {
    held_permit().unwrap_or_else(|| acquire(1))
}

fn held_permit() -> Option<Arc<ClusterPermit>> {
    PERMIT_OF_TEST.with_borrow(Weak::upgrade)
}

fn all_slots() -> usize {
    TESTS_PER_CORE * std::thread::available_parallelism().map_or(1, NonZero::get)
}

fn acquire(slots: usize) -> Arc<ClusterPermit> {
    let used = USED_SLOTS.lock().unwrap_or_else(PoisonError::into_inner);
    let used = SLOTS_RELEASED.wait_while(used, |used| *used + slots > all_slots());
    *used.unwrap_or_else(PoisonError::into_inner) += slots;
    let permit = Arc::new(ClusterPermit { slots });
    PERMIT_OF_TEST.set(Arc::downgrade(&permit));
    permit
}

impl Drop for ClusterPermit {
    fn drop(&mut self) {
        *USED_SLOTS.lock().unwrap_or_else(PoisonError::into_inner) -= self.slots;
        SLOTS_RELEASED.notify_all();
    }
}
