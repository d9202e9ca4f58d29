//! The most recent requests of one process, in bounded memory.

use std::collections::VecDeque;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::BoxStream;
use meridian_api::RequestRecord;
use meridian_proto::v1::RequestBatch;
use tokio::sync::watch;

use crate::requests::encryption_contexts::EncryptionContexts;
use crate::requests::sampler::Sampler;

/// The value `off` disables the log.
const SWITCH: &str = "MERIDIAN_REQUEST_LOG";

// Failed requests are retained separately, so that successful ones do not push them out.
const SUCCEEDED_MAX: usize = 2_000;
const FAILED_MAX: usize = 1_000;

/// Requests that are logged in a second while nobody follows the log, and while somebody does.
const IDLE_RATE: u64 = 500;
const FOLLOWED_RATE: u64 = 5_000;
/// Failed requests that are logged in a second above those rates, without their parameters.
const FAILURE_RATE: u64 = 100;

/// A follower gets at most one batch in this time.
const BATCH_INTERVAL: Duration = Duration::from_millis(50);

pub struct RequestLog {
    is_enabled: bool,
    created: Instant,
    requests: Sampler,
    failures: Sampler,
    dropped: AtomicU64,
    retained: Mutex<Retained>,
    /// Wakes the followers, and counts them.
    changed: watch::Sender<()>,
}

#[derive(Default)]
struct Retained {
    /// The sequence number of the next record.
    next: u64,
    succeeded: VecDeque<(u64, Arc<RequestRecord>)>,
    failed: VecDeque<(u64, Arc<RequestRecord>)>,
    contexts: EncryptionContexts,
}

impl RequestLog {
    pub fn new() -> RequestLog {
        RequestLog {
            is_enabled: std::env::var_os(SWITCH).is_none_or(|it| it != "off"),
            created: Instant::now(),
            requests: Sampler::default(),
            failures: Sampler::default(),
            dropped: AtomicU64::new(0),
            retained: Mutex::default(),
            changed: watch::Sender::new(()),
        }
    }

    /// Whether to log a request that has just arrived.
    pub fn samples(&self, started: Instant) -> bool {
        let rate = match self.changed.receiver_count() {
            0 => IDLE_RATE,
            _ => FOLLOWED_RATE,
        };
        let is_sampled = self.is_enabled && self.requests.admit(self.second(started), rate);
        if !is_sampled {
            self.dropped.fetch_add(1, Relaxed);
        }
        is_sampled
    }

    /// Whether to log a request after all that was not sampled and has failed.
    pub fn samples_failure(&self) -> bool {
        let second = self.second(Instant::now());
        let is_sampled = self.is_enabled && self.failures.admit(second, FAILURE_RATE);
        if is_sampled {
            self.dropped.fetch_sub(1, Relaxed);
        }
        is_sampled
    }

    pub fn add(&self, record: RequestRecord) {
        self.retained().add(record);
        if self.changed.receiver_count() > 0 {
            self.changed.send_replace(());
        }
    }

    /// The retained requests at once, and then the new ones.
    pub fn follow(self: Arc<Self>) -> BoxStream<'static, RequestBatch> {
        let changed = self.changed.subscribe();
        let (first, next) = self.since(0);
        let state = (self, changed, next, 0);
        let later = futures::stream::unfold(state, |(log, mut changed, from, missed)| async move {
            changed.changed().await.ok()?;
            tokio::time::sleep(BATCH_INTERVAL).await;
            changed.mark_unchanged();
            let (mut batch, next) = log.since(from);
            let missed = missed + next - from - batch.requests.len() as u64;
            batch.dropped += missed;
            Some((batch, (log, changed, next, missed)))
        });
        futures::stream::iter([first]).chain(later).boxed()
    }

    /// The retained records from this sequence number on, and the next sequence number.
    fn since(&self, from: u64) -> (RequestBatch, u64) {
        let retained = self.retained();
        let all = retained.succeeded.iter().chain(&retained.failed);
        let mut new: Vec<_> = all.filter(|(it, _)| *it >= from).cloned().collect();
        let next = retained.next;
        drop(retained);
        new.sort_unstable_by_key(|(number, _)| *number);
        let batch = RequestBatch {
            requests: new
                .iter()
                .map(|(_, it)| RequestRecord::clone(it).into())
                .collect(),
            dropped: self.dropped.load(Relaxed),
        };
        (batch, next)
    }

    fn second(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.created).as_secs()
    }

    fn retained(&self) -> MutexGuard<'_, Retained> {
        self.retained.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Retained {
    fn add(&mut self, mut record: RequestRecord) {
        self.contexts.explain(&mut record);
        self.contexts.remember(&record);
        let (records, limit) = match record.has_failed() {
            true => (&mut self.failed, FAILED_MAX),
            false => (&mut self.succeeded, SUCCEEDED_MAX),
        };
        if records.len() == limit {
            records.pop_front();
        }
        records.push_back((self.next, Arc::new(record)));
        self.next += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(log: &RequestLog, result: &str, count: usize) {
        for _ in 0..count {
            log.add(RequestRecord {
                result: result.into(),
                ..RequestRecord::default()
            });
        }
    }

    fn new_log() -> Arc<RequestLog> {
        Arc::new(RequestLog::new())
    }

    #[test]
    fn successful_requests_do_not_push_out_a_failed_one() {
        let log = new_log();
        add(&log, "NotFoundException", 1);
        add(&log, "ok", 3 * SUCCEEDED_MAX);
        let (batch, _) = log.since(0);
        assert_eq!(batch.requests.len(), SUCCEEDED_MAX + 1);
        assert_eq!(batch.requests[0].result, "NotFoundException");
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_follower_learns_how_many_requests_it_missed() {
        let log = new_log();
        add(&log, "ok", 1);
        let mut batches = log.clone().follow();
        assert_eq!(batches.next().await.unwrap().requests.len(), 1);
        add(&log, "ok", SUCCEEDED_MAX + 7);
        let batch = batches.next().await.unwrap();
        assert_eq!((batch.requests.len(), batch.dropped), (SUCCEEDED_MAX, 7));
    }

    #[test]
    fn more_requests_are_sampled_while_somebody_follows() {
        let log = new_log();
        let now = Instant::now();
        let sampled = || (0..10_000).filter(|_| log.samples(now)).count() as u64;
        assert_eq!(sampled(), IDLE_RATE);
        let _follower = log.clone().follow();
        assert_eq!(sampled(), FOLLOWED_RATE - IDLE_RATE);
        assert!(log.samples_failure());
        assert_eq!(log.since(0).0.dropped, 20_000 - FOLLOWED_RATE - 1);
    }
}
