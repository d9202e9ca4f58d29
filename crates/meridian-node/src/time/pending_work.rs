//! Knows when the tasks that emulate have nothing left to do until more time passes.
//!
//! A tracked task is pending from its wake-up until the end of its next poll. A task that wakes
//! another is still pending at that moment, so a chain of them leaves no gap. While a task waits
//! for something in real time, such as a commit, it holds a [`WorkGuard`].

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};

use meridian_kms::RegionName;
use meridian_raft::NodeId;
use tokio::sync::Notify;

/// Clones share the state.
#[derive(Clone, Default)]
pub struct PendingWork(Arc<Shared>);

#[derive(Default)]
struct Shared {
    runnable: AtomicUsize,
    guards: Mutex<Guards>,
    decreased: Notify,
}

#[derive(Default)]
struct Guards {
    held: BTreeMap<u64, Dependencies>,
    count: u64,
}

/// What some work cannot finish without. Nobody waits for it while a fault stops one of these.
#[derive(Clone, Default)]
pub struct Dependencies {
    pub node: Option<(RegionName, NodeId)>,
    pub peer: Option<RegionName>,
}

/// Time does not jump while it exists.
pub struct WorkGuard(PendingWork, u64);

struct Runnable(PendingWork);

impl PendingWork {
    /// Wraps a whole task. It is pending from this call on.
    pub fn track<F: Future>(&self, task: F) -> Tracked<F> {
        let state = TaskState {
            waker: Waker::noop().clone(),
            runnable: Some(self.runnable()),
        };
        Tracked {
            task: Box::pin(task),
            waker: Arc::new(TrackingWaker {
                work: self.clone(),
                state: Mutex::new(Some(state)),
            }),
        }
    }

    pub fn begin(&self) -> WorkGuard {
        self.begin_with(Dependencies::default())
    }

    pub(crate) fn begin_with(&self, dependencies: Dependencies) -> WorkGuard {
        let mut guards = lock(&self.0.guards);
        guards.count += 1;
        let id = guards.count;
        guards.held.insert(id, dependencies);
        WorkGuard(self.clone(), id)
    }

    /// Waits until no task is runnable, and all work that `can_finish` has. Returns how many guards
    /// there have been.
    pub(crate) async fn idle(&self, can_finish: impl Fn(&Dependencies) -> bool) -> u64 {
        loop {
            let decreased = self.0.decreased.notified();
            {
                let guards = lock(&self.0.guards);
                if self.0.runnable.load(SeqCst) == 0 && !guards.held.values().any(&can_finish) {
                    return guards.count;
                }
            }
            decreased.await;
        }
    }

    fn runnable(&self) -> Runnable {
        self.0.runnable.fetch_add(1, SeqCst);
        Runnable(self.clone())
    }
}

impl Drop for Runnable {
    fn drop(&mut self) {
        let PendingWork(shared) = &self.0;
        if shared.runnable.fetch_sub(1, SeqCst) == 1 {
            shared.decreased.notify_waiters();
        }
    }
}

impl Drop for WorkGuard {
    fn drop(&mut self) {
        let WorkGuard(PendingWork(shared), id) = self;
        lock(&shared.guards).held.remove(id);
        shared.decreased.notify_waiters();
    }
}

/// The result of [`PendingWork::track`].
pub struct Tracked<F> {
    task: Pin<Box<F>>,
    waker: Arc<TrackingWaker>,
}

struct TrackingWaker {
    work: PendingWork,
    /// `None` once the task has ended.
    state: Mutex<Option<TaskState>>,
}

struct TaskState {
    waker: Waker,
    runnable: Option<Runnable>,
}

impl TrackingWaker {
    fn begin_poll(&self, waker: &Waker) -> Option<Runnable> {
        let mut state = lock(&self.state);
        let state = state.as_mut()?;
        state.waker.clone_from(waker);
        state.runnable.take()
    }
}

impl Wake for TrackingWaker {
    fn wake(self: Arc<Self>) {
        let waker = lock(&self.state).as_mut().map(|state| {
            state.runnable.get_or_insert_with(|| self.work.runnable());
            state.waker.clone()
        });
        waker.into_iter().for_each(Waker::wake);
    }
}

impl<F: Future> Future for Tracked<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let woken = self.waker.begin_poll(context.waker());
        let _running = woken.unwrap_or_else(|| self.waker.work.runnable());
        let waker = Waker::from(self.waker.clone());
        let result = self.task.as_mut().poll(&mut Context::from_waker(&waker));
        if result.is_ready() {
            lock(&self.waker.state).take();
        } else if !tokio::task::coop::has_budget_remaining() {
            // tokio wakes a task that has used up its budget only after the poll.
            waker.wake();
        }
        result
    }
}

impl<F> Drop for Tracked<F> {
    fn drop(&mut self) {
        lock(&self.waker.state).take();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tokio::sync::mpsc::unbounded_channel;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_chain_of_tasks_is_pending_until_its_last_message() {
        let work = PendingWork::default();
        let (first, mut last) = unbounded_channel();
        for _ in 0..20 {
            let (sender, next) = unbounded_channel();
            let mut receiver = std::mem::replace(&mut last, next);
            tokio::spawn(work.track(async move {
                while let Some(()) = receiver.recv().await {
                    sender.send(()).unwrap();
                }
            }));
        }
        for round in 1..=20 {
            // More than a task's budget.
            (0..500).for_each(|_| first.send(()).unwrap());
            work.idle(|_| true).await;
            assert_eq!(last.len(), round * 500);
        }
    }

    #[test]
    fn only_work_that_can_finish_is_awaited() {
        let work = PendingWork::default();
        drop(work.track(async {}));
        let guard = work.begin();
        assert_eq!(work.idle(|_| true).now_or_never(), None);
        assert_eq!(work.idle(|_| false).now_or_never(), Some(1));
        drop(guard);
        assert_eq!(work.idle(|_| true).now_or_never(), Some(1));
    }
}
