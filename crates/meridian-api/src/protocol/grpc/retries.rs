//! Gives the attempts of one gRPC request one invocation ID, as the AWS SDKs do themselves.
//!
//! gRPC sends no such ID, only the number of earlier attempts. A retry has the same bytes, so it
//! continues a failed request with those bytes. Two such requests are interchangeable.

use std::collections::VecDeque;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};

use http::HeaderMap;

/// The start of the invocation IDs that Meridian, and not an AWS SDK, gives to gRPC requests.
pub const GRPC_INVOCATION_PREFIX: &str = "grpc-";

const PREVIOUS_ATTEMPTS: &str = "grpc-previous-rpc-attempts";

/// A retry that comes after this many other failures counts as a new request.
const FAILED_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct RetryTracker {
    hasher: RandomState,
    /// Oldest first.
    failed: Mutex<VecDeque<TrackedRequest>>,
}

struct TrackedRequest {
    hash: u64,
    attempts: u32,
    invocation: String,
}

/// An attempt in flight. Unless it succeeds, dropping it makes the tracker expect a retry.
pub(super) struct Attempt<'a> {
    tracker: &'a RetryTracker,
    request: Option<TrackedRequest>,
}

impl RetryTracker {
    /// Returns the invocation ID too. `content` is what all attempts of a request have in common.
    pub(super) fn begin(
        &self,
        headers: &HeaderMap,
        content: impl Hash,
        request_id: &str,
    ) -> (String, Attempt<'_>) {
        let hash = self.hasher.hash_one(content);
        let previous = headers.get(PREVIOUS_ATTEMPTS);
        let previous: Option<u32> = previous.and_then(|it| it.to_str().ok()?.parse().ok());
        let invocation = match previous.and_then(|it| self.take_failed(hash, it)) {
            Some(failed) => failed.invocation,
            None => format!("{GRPC_INVOCATION_PREFIX}{request_id}"),
        };
        let request = Some(TrackedRequest {
            hash,
            attempts: previous.unwrap_or(0).saturating_add(1),
            invocation: invocation.clone(),
        });
        (
            invocation,
            Attempt {
                tracker: self,
                request,
            },
        )
    }

    /// Some of the earlier attempts may never have arrived, so the nearest number wins, and then the
    /// newest request.
    fn take_failed(&self, hash: u64, attempts: u32) -> Option<TrackedRequest> {
        let mut failed = self.failed();
        let candidates = failed.iter().enumerate();
        let candidates = candidates.filter(|(_, it)| it.hash == hash && it.attempts <= attempts);
        let (index, _) = candidates.max_by_key(|(_, it)| it.attempts)?;
        failed.remove(index)
    }

    fn failed(&self) -> MutexGuard<'_, VecDeque<TrackedRequest>> {
        self.failed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Attempt<'_> {
    pub(super) fn succeed(mut self) {
        self.request = None;
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        if let Some(request) = self.request.take() {
            let mut failed = self.tracker.failed();
            if failed.len() == FAILED_MAX {
                failed.pop_front();
            }
            failed.push_back(request);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs attempts, given as content, number of earlier attempts and success. Returns for each the
    /// index of the first attempt of its request.
    fn first_attempts(attempts: &[(&str, u32, bool)]) -> Vec<usize> {
        let tracker = RetryTracker::default();
        let run = |(index, &(content, previous, succeeds)): (usize, &(&str, u32, bool))| {
            let mut headers = HeaderMap::new();
            if previous > 0 {
                headers.insert(PREVIOUS_ATTEMPTS, previous.into());
            }
            let (id, attempt) = tracker.begin(&headers, content, &index.to_string());
            if succeeds {
                attempt.succeed();
            }
            id[GRPC_INVOCATION_PREFIX.len()..].parse().unwrap()
        };
        attempts.iter().enumerate().map(run).collect()
    }

    #[test]
    fn a_retry_continues_the_failed_request_with_the_same_content() {
        let attempts = [
            ("a", 0, false),
            ("b", 0, false),
            ("a", 0, true),
            ("a", 1, false),
            ("b", 3, true),
            ("a", 2, true),
        ];
        assert_eq!(first_attempts(&attempts), [0, 1, 2, 0, 1, 0]);
    }

    #[test]
    fn equal_requests_each_get_their_own_retry() {
        let attempts = [
            ("a", 0, false),
            ("a", 1, false),
            ("a", 0, false),
            ("a", 2, true),
            ("a", 1, true),
            ("a", 1, true),
        ];
        assert_eq!(first_attempts(&attempts), [0, 0, 2, 0, 2, 5]);
    }
}
