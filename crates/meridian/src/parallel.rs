//! Works on several threads, and delivers the results in the order of their inputs. What a caller
//! makes of them therefore does not depend on the number of threads, or on which was faster.

use std::collections::VecDeque;
use std::io;
use std::ops::ControlFlow;
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Mutex, PoisonError};
use std::thread;

/// How many inputs each thread may be ahead of the oldest unfinished one. It bounds the memory of
/// waiting results, and is enough to keep all threads busy beside one slow input.
const AHEAD_PER_THREAD: usize = 32;

/// As much as the main thread has, on which a single input runs.
const STACK_BYTES: usize = 8 * 1024 * 1024;

/// The inputs that no thread has taken, each with the sender for its result. `None` stops the threads.
type Jobs<T> = Mutex<Option<Receiver<(u64, SyncSender<T>)>>>;

/// Calls `work` for each input on `threads` threads, and `take` for each result on this one, until
/// `take` breaks.
///
/// # Errors
/// A thread cannot be started.
///
/// # Panics
/// If `work` panics.
pub fn for_each_in_order<T: Send>(
    mut inputs: impl Iterator<Item = u64>,
    threads: usize,
    work: impl Fn(u64) -> T + Sync,
    mut take: impl FnMut(T) -> ControlFlow<()>,
) -> io::Result<()> {
    let (submit, jobs) = mpsc::channel();
    let jobs: Jobs<T> = Mutex::new(Some(jobs));
    thread::scope(|scope| {
        // Declared here so that it is dropped on every way out, which ends the waiting threads.
        let submit = submit;
        for _ in 0..threads {
            let thread = thread::Builder::new().stack_size(STACK_BYTES);
            thread.spawn_scoped(scope, || {
                while let Some((input, result)) = next_job(&jobs) {
                    // Nobody waits for it after a break.
                    let _ = result.send(work(input));
                }
            })?;
        }
        let mut results = VecDeque::new();
        loop {
            let free = threads * AHEAD_PER_THREAD - results.len();
            for input in inputs.by_ref().take(free) {
                let (sender, result) = mpsc::sync_channel(1);
                submit.send((input, sender)).expect("`jobs` is still open");
                results.push_back(result);
            }
            // A thread that panics drops its sender, and the scope then passes the panic on.
            let next = results.pop_front().and_then(|it| it.recv().ok());
            if next.is_none_or(|result| take(result).is_break()) {
                break;
            }
        }
        // In this order: a thread that waits for a job holds the lock.
        drop(submit);
        *jobs.lock().unwrap_or_else(PoisonError::into_inner) = None;
        Ok(())
    })
}

fn next_job<T>(jobs: &Jobs<T>) -> Option<(u64, SyncSender<T>)> {
    let jobs = jobs.lock().unwrap_or_else(PoisonError::into_inner);
    jobs.as_ref()?.recv().ok()
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[test]
    fn results_arrive_in_order_even_if_the_first_input_ends_last() {
        // Input 0 waits until the other thread has reached input 9.
        let barrier = Barrier::new(2);
        let work = |input| {
            if input == 0 || input == 9 {
                barrier.wait();
            }
            input
        };
        let mut taken = Vec::new();
        let take = |result| {
            taken.push(result);
            ControlFlow::Continue(())
        };
        for_each_in_order(0..500, 2, work, take).unwrap();
        assert_eq!(taken, Vec::from_iter(0..500));
    }

    #[test]
    fn a_break_ends_the_work_on_endless_inputs() {
        let worked = AtomicU64::new(0);
        let work = |input| {
            worked.fetch_add(1, Ordering::Relaxed);
            input
        };
        let mut last = None;
        let take = |result| match *last.insert(result) {
            5 => ControlFlow::Break(()),
            _ => ControlFlow::Continue(()),
        };
        for_each_in_order(0.., 3, work, take).unwrap();
        assert_eq!(last, Some(5));
        assert!(worked.into_inner() <= 5 + 3 * AHEAD_PER_THREAD as u64);
    }

    #[test]
    #[should_panic(expected = "a scoped thread panicked")]
    fn a_panic_of_the_work_reaches_the_caller() {
        let work = |input| assert_ne!(input, 7);
        let _ = for_each_in_order(0..100, 1, work, |()| ControlFlow::Continue(()));
    }
}
