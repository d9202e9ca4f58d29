//! `BlockingPool` runs work that takes seconds, such as generating an RSA key, apart from other
//! requests. It runs as many at once as the machine has cores. The others wait without a thread.

use std::sync::Arc;
use std::thread::available_parallelism;

use tokio::sync::Semaphore;

/// The long work of one process.
#[derive(Clone)]
pub struct BlockingPool(Arc<Semaphore>);

/// The process ends, or the work has panicked.
#[derive(Debug)]
pub struct Aborted;

impl BlockingPool {
    /// As much at once as the machine has cores.
    pub fn new() -> BlockingPool {
        BlockingPool::at_once(available_parallelism().map_or(1, usize::from))
    }

    fn at_once(limit: usize) -> BlockingPool {
        BlockingPool(Arc::new(Semaphore::new(limit)))
    }

    /// Runs the work when there is room. Work that has begun runs to its end, even if nobody waits
    /// for it any more.
    ///
    /// # Errors
    /// There is no result.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Aborted> {
        let room = self.0.clone().acquire_owned().await;
        let room = room.map_err(|_| Aborted)?;
        let working = tokio::task::spawn_blocking(move || {
            let _room = room;
            work()
        });
        working.await.map_err(|_| Aborted)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const LIMIT: usize = 2;

    #[test]
    fn long_work_waits_its_turn_and_leaves_threads_to_others() {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(LIMIT + 1)
            .build()
            .unwrap();
        let plans = BlockingPool::at_once(LIMIT);
        let (begun, beginnings) = mpsc::channel();
        let (finish, finishes): (Vec<_>, Vec<_>) = (0..10).map(|_| mpsc::channel::<()>()).unzip();
        let works: Vec<_> = (0..)
            .zip(finishes)
            .map(|(number, finish)| {
                let (plans, begun) = (plans.clone(), begun.clone());
                runtime.spawn(async move {
                    let work = move || {
                        begun.send(number).unwrap();
                        finish.recv().unwrap();
                    };
                    plans.run(work).await.unwrap();
                })
            })
            .collect();
        let mut running: Vec<usize> = (0..LIMIT).map(|_| beginnings.recv().unwrap()).collect();
        // A thread is free while eight works wait.
        let other = runtime.spawn_blocking(|| "answered");
        assert_eq!(runtime.block_on(other).unwrap(), "answered");
        // Each that ends makes room for one.
        let mut left = 10 - LIMIT;
        while let Some(number) = running.pop() {
            assert!(beginnings.try_recv().is_err(), "more than {LIMIT} at once");
            finish[number].send(()).unwrap();
            if left > 0 {
                left -= 1;
                running.push(beginnings.recv().unwrap());
            }
        }
        for work in works {
            runtime.block_on(work).unwrap();
        }
    }
}
