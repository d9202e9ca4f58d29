//! Retries with backoff, for every KMS request of the key workflows.

use std::time::Duration;

use meridian_crypto::{Entropy, OsEntropy};
use meridian_kms::Request;

use crate::call_failed::CallFailed;
use crate::region::Region;

const FIRST_DELAY: Duration = Duration::from_millis(25);
const MAX_DELAY: Duration = Duration::from_secs(1);

/// The retry timeout for a region that a command can do without.
pub const OPTIONAL_REGION_TIMEOUT: Duration = Duration::from_secs(1);

/// Exponential backoff with jitter.
#[derive(Default)]
pub struct Backoff {
    ceiling: Duration,
}

impl Backoff {
    fn next_delay(&mut self) -> Duration {
        self.ceiling = (self.ceiling * 2).clamp(FIRST_DELAY, MAX_DELAY);
        let mut random = [0];
        OsEntropy.fill(&mut random);
        self.ceiling / 2 + self.ceiling * u32::from(random[0]) / 512
    }

    pub async fn sleep(&mut self) {
        tokio::time::sleep(self.next_delay()).await;
    }
}

/// The attempts of one request.
pub struct Attempts {
    /// The client to send each attempt with.
    pub region: Region,
    started: Duration,
    backoff: Backoff,
}

impl Attempts {
    pub fn new(region: &Region) -> Self {
        Self {
            region: region.for_one_request(),
            started: region.clock().elapsed(),
            backoff: Backoff::default(),
        }
    }

    /// Waits before the next attempt, or returns the error if the retry timeout has passed.
    pub async fn back_off(&mut self, failed: CallFailed) -> Result<(), CallFailed> {
        let elapsed = self.region.clock().elapsed() - self.started;
        if elapsed >= self.region.retry_timeout() {
            return Err(failed);
        }
        self.region.report_progress(format!("retrying {failed}"));
        self.region.cluster.pause(self.backoff.next_delay()).await;
        Ok(())
    }
}

/// Sends a request that is safe to repeat.
pub async fn idempotent<T>(
    region: &Region,
    send: impl AsyncFn(&Region) -> Result<T, CallFailed>,
) -> Result<T, CallFailed> {
    at_most_once(region, send, async || Ok(None)).await
}

/// Sends a request that must not take effect twice. Once an attempt has had an unknown outcome,
/// `find_result` looks for its effect before each retry, and before an error is returned.
pub async fn at_most_once<T>(
    region: &Region,
    send: impl AsyncFn(&Region) -> Result<T, CallFailed>,
    find_result: impl AsyncFn() -> Result<Option<T>, CallFailed>,
) -> Result<T, CallFailed> {
    let mut attempts = Attempts::new(region);
    let mut may_have_applied = false;
    loop {
        let mut failed = match send(&attempts.region).await {
            Ok(response) => return Ok(response),
            Err(failed) => failed,
        };
        may_have_applied |= !failed.definite;
        let next = match failed.is_retryable() {
            true => {
                failed.definite = !may_have_applied;
                attempts.back_off(failed).await
            }
            false => Err(failed),
        };
        if may_have_applied {
            let found = find_result().await.map_err(|mut failed| {
                failed.definite = false;
                failed
            });
            if let Some(result) = found? {
                return Ok(result);
            }
        }
        next?;
    }
}

/// [`at_most_once`] for a write whose response is not needed.
pub async fn write(
    region: &Region,
    request: &Request,
    is_applied: impl AsyncFn() -> Result<bool, CallFailed>,
) -> Result<(), CallFailed> {
    let send = async |region: &Region| region.call(request).await.map(drop);
    at_most_once(region, send, async || Ok(is_applied().await?.then_some(()))).await
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::collections::HashMap;

    use tonic::{Code, Status};
    use tonic_types::{ErrorDetails, StatusExt};

    use super::*;
    use crate::cluster::Cluster;

    /// The gRPC code, the AWS code, and whether the request certainly had no effect.
    type Error = (Code, &'static str, bool);

    const THROTTLED: Error = (Code::ResourceExhausted, "ThrottlingException", true);
    const QUOTA: Error = (Code::ResourceExhausted, "LimitExceededException", true);
    const LOST: Error = (Code::DeadlineExceeded, "DependencyTimeoutException", false);
    const EXISTS: Error = (Code::AlreadyExists, "AlreadyExistsException", true);

    /// Whether a write succeeds, and its number of attempts. The first attempts get `errors`, and
    /// the effect is visible after attempt `visible_after`.
    async fn outcome(errors: &[Error], visible_after: usize, timeout: Duration) -> (bool, usize) {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let cluster = Cluster::connect_to(&endpoint, None).await.unwrap();
        let region = cluster.with_retry_timeout(timeout).region("us").unwrap();
        let sent = Cell::new(0);
        let send = async |_: &Region| {
            let Some(&(code, reason, definite)) = errors.get(sent.replace(sent.get() + 1)) else {
                return Ok(());
            };
            let metadata = HashMap::from([("definite".to_owned(), definite.to_string())]);
            let details = ErrorDetails::with_error_info(reason, "", metadata);
            let status = Status::with_error_details(code, "", details);
            Err(CallFailed::new("CreateAlias", "us", &status))
        };
        let find = async || Ok((sent.get() >= visible_after).then_some(()));
        (at_most_once(&region, send, find).await.is_ok(), sent.get())
    }

    #[tokio::test]
    async fn only_transient_errors_are_retried_and_only_until_the_timeout() {
        assert_eq!(outcome(&[THROTTLED; 2], 9, Duration::MAX).await, (true, 3));
        assert_eq!(outcome(&[THROTTLED], 9, Duration::ZERO).await, (false, 1));
        assert_eq!(outcome(&[QUOTA], 9, Duration::MAX).await, (false, 1));
    }

    #[tokio::test]
    async fn a_write_is_repeated_only_if_it_had_no_effect() {
        assert_eq!(outcome(&[LOST], 1, Duration::MAX).await, (true, 1));
        assert_eq!(outcome(&[LOST], 9, Duration::MAX).await, (true, 2));
    }

    #[tokio::test]
    async fn a_conflict_is_a_success_only_after_a_lost_response() {
        assert_eq!(outcome(&[LOST, EXISTS], 2, Duration::MAX).await, (true, 2));
        assert_eq!(
            outcome(&[THROTTLED, EXISTS], 0, Duration::MAX).await,
            (false, 2)
        );
    }

    #[test]
    fn delays_grow_up_to_a_limit() {
        let mut backoff = Backoff::default();
        let delays: Vec<_> = (0..100).map(|_| backoff.next_delay()).collect();
        assert!(delays[0] <= FIRST_DELAY && delays[..6].is_sorted());
        assert!(
            delays[6..]
                .iter()
                .all(|it| (MAX_DELAY / 2..=MAX_DELAY).contains(it))
        );
    }
}
