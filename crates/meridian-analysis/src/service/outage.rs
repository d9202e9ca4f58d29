//! How a service came through one outage of a region.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::observations::{FaultSpan, Observations, ProbeSample, ServiceRequest};
use super::text::{most_common, seconds};

/// A region was in use if it served a request this shortly before its outage. A health check can
/// move a service away before any of its requests fails.
const RECENT_USE_MS: i64 = 500;

#[derive(Clone, Debug, Serialize)]
pub struct Outage {
    pub step: String,
    pub region: String,
    pub symptom: String,
    pub from_ms: i64,
    pub to_ms: i64,
    /// Whether the service was using the region, or lost probes.
    pub affected: bool,
    /// The probes that began during the outage.
    pub probes: usize,
    pub succeeded: usize,
    pub slowest_probe_ms: i64,
    /// The other regions that served its requests.
    pub served_by: BTreeSet<String>,
    /// From the start of the outage until another region served, and probes succeeded for good.
    pub failover_ms: Option<i64>,
    /// From the end of the outage until the region served a request again.
    pub failback_ms: Option<i64>,
    /// How long there was for that, until the next outage or the end.
    pub failback_window_ms: i64,
    /// The two times in words.
    pub failover: String,
    pub failback: String,
    /// Why it did not fail over, or lost probes.
    pub cause: Option<String>,
}

/// What happened while one region was down.
struct Window<'a> {
    seen: &'a Observations,
    span: &'a FaultSpan,
    region: &'a str,
    probes: Vec<&'a ProbeSample>,
    /// The requests to that region, and to the others.
    here: Vec<&'a ServiceRequest>,
    elsewhere: Vec<&'a ServiceRequest>,
}

impl Outage {
    /// Nothing for a fault that is no outage.
    pub(super) fn of(span: &FaultSpan, seen: &Observations) -> Option<Outage> {
        let region = span.region.as_deref()?;
        let requests = seen.requests.iter().filter(|it| span.contains(it.began_ms));
        let (here, elsewhere) = requests.partition(|it| it.region == region);
        let probes = seen
            .probes
            .iter()
            .filter(|it| span.contains(it.began_ms))
            .collect();
        Some(
            Window {
                seen,
                span,
                region,
                probes,
                here,
                elsewhere,
            }
            .outage(),
        )
    }

    /// Such as `us-east-1 (silence)`.
    pub fn title(&self) -> String {
        format!("{} ({})", self.region, self.symptom)
    }
}

impl Window<'_> {
    fn outage(&self) -> Outage {
        let span = self.span;
        let succeeded = self.probes.iter().filter(|it| it.error.is_none()).count();
        let has_lost_probes = succeeded < self.probes.len();
        let affected = has_lost_probes || self.was_in_use();
        let served = self.elsewhere.iter().filter(|it| it.has_served());
        let served_by: BTreeSet<_> = served.clone().map(|it| it.region.clone()).collect();
        let served_ms = served.map(|it| it.ended_ms - span.from_ms).min();
        let failover_ms = self
            .recovery_ms()
            .zip(served_ms)
            .filter(|_| affected)
            .map(|(probes, served)| probes.max(served));
        let is_partial = !served_by.is_empty()
            && self
                .probes
                .iter()
                .any(|it| it.error.is_none() && it.ended_ms < span.to_ms);
        let later = self
            .seen
            .faults
            .iter()
            .filter(|it| it.region.is_some() && it.from_ms >= span.to_ms);
        let next_ms = later
            .map(|it| it.injected_ms)
            .min()
            .unwrap_or(self.seen.end_ms);
        let returns = self.seen.requests.iter().filter(|it| {
            it.region == self.region
                && it.has_served()
                && (span.to_ms..next_ms).contains(&it.ended_ms)
        });
        let failback_ms = failover_ms.and(returns.map(|it| it.ended_ms - span.to_ms).min());
        let failback_window_ms = (next_ms - span.to_ms).max(0);
        Outage {
            step: span.step.clone(),
            region: self.region.to_owned(),
            symptom: span.fault.clone(),
            from_ms: span.from_ms,
            to_ms: span.to_ms,
            affected,
            probes: self.probes.len(),
            succeeded,
            slowest_probe_ms: self
                .probes
                .iter()
                .map(|it| it.ended_ms - it.began_ms)
                .max()
                .unwrap_or_default(),
            served_by,
            failover_ms,
            failback_ms,
            failback_window_ms,
            failover: match (affected, failover_ms) {
                (_, Some(ms)) => seconds(ms),
                (true, None) if is_partial => "unreliable".into(),
                (true, None) => "never".into(),
                (false, None) => "region not in use".into(),
            },
            failback: match (failover_ms, failback_ms) {
                (_, Some(ms)) => seconds(ms),
                (Some(_), None) => format!("not within {}", seconds(failback_window_ms)),
                (None, None) => String::new(),
            },
            cause: (has_lost_probes || (affected && failover_ms.is_none()))
                .then(|| self.cause(failover_ms.is_some())),
        }
    }

    fn was_in_use(&self) -> bool {
        let time = self.span.from_ms - RECENT_USE_MS..self.span.to_ms;
        let mut uses = self.seen.requests.iter().filter(|it| it.operation.is_use());
        uses.any(|it| it.region == self.region && time.contains(&it.began_ms))
    }

    /// The time until each probe has its first success after its last failure. A success after the
    /// end of the outage proves nothing, nor does a series that is no longer than one between failures.
    fn recovery_ms(&self) -> Option<i64> {
        let mut by_probe: BTreeMap<usize, Vec<&ProbeSample>> = BTreeMap::new();
        for sample in &self.probes {
            by_probe.entry(sample.probe).or_default().push(sample);
        }
        let times = by_probe.values().map(|samples| {
            let mut series = samples.split(|it| it.error.is_some());
            let last = series.next_back()?;
            let is_stable = series.skip(1).all(|it| it.len() < last.len());
            let first_ms = last.iter().map(|it| it.ended_ms).min()?;
            (is_stable && first_ms < self.span.to_ms).then_some(first_ms - self.span.from_ms)
        });
        times.collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    fn cause(&self, has_failed_over: bool) -> String {
        let (region, seen) = (self.region, self.seen);
        if self.probes.is_empty() {
            return "The outage was shorter than the interval of the probes.".into();
        }
        let has_served = self.elsewhere.iter().any(|it| it.has_served());
        let unexpected = self.elsewhere.iter().filter(|it| {
            it.error.is_some()
                && !seen.is_down(&it.region, it.began_ms)
                && !(has_served && self.fails_without_faults(it))
        });
        if let Some(failure) = most_common(unexpected.filter_map(|it| it.failure())) {
            return failure;
        }
        if let Some(waiting) = self.request_without_timeout() {
            return format!(
                "No timeout: the service waited for {} for longer than the {} that a probe may take.",
                waiting.region,
                seconds(seen.probe_timeout_ms)
            );
        }
        let error = most_common(self.probes.iter().filter_map(|it| it.error.as_ref()));
        let is_unharmed = self.probes.iter().any(|it| it.ended_ms < self.span.to_ms);
        match (self.operation_without_failover(), error) {
            (Some(_), None) if is_unharmed => format!(
                "The probes succeeded although no other region served in place of {region}. Probe a request that fails without KMS."
            ),
            (Some(request), _) => {
                let is_single = request
                    .key
                    .and_then(|it| seen.keys.get(&it))
                    .is_some_and(|it| it.len() == 1);
                let more = if is_single {
                    " Its key has no replica."
                } else {
                    ""
                };
                format!(
                    "No failover: the service sent {} only to {region}.{more}",
                    request.operation.name()
                )
            }
            (None, Some(error)) if self.retries_too_long() => format!(
                "Slow failover: the service retried {region} before it used another region, and probes {error}."
            ),
            (None, Some(error)) if has_failed_over => {
                format!("Probes failed until the service had failed over: {error}.")
            }
            (None, Some(error)) if has_served => {
                format!("Another region served requests, but probes still failed: {error}.")
            }
            (None, Some(_)) if !self.elsewhere.is_empty() => {
                "Every region that the service tried was down.".into()
            }
            (None, Some(error)) => {
                format!("No KMS request of the service finished, and probes failed: {error}.")
            }
            (None, None) => "No probe was served by another region before the outage ended.".into(),
        }
    }

    /// Whether probes only timed out, while the region got several attempts for each of them.
    fn retries_too_long(&self) -> bool {
        let mut failed = self.probes.iter().filter(|it| it.error.is_some());
        self.here.len() >= 2 * self.probes.len().max(self.elsewhere.len())
            && failed.all(|it| it.ended_ms - it.began_ms >= self.seen.probe_timeout_ms)
    }

    /// A health check that always fails, for example, explains nothing.
    fn fails_without_faults(&self, request: &ServiceRequest) -> bool {
        let first_fault_ms = self
            .seen
            .faults
            .iter()
            .map(|it| it.injected_ms)
            .min()
            .unwrap_or_default();
        let mut before = self
            .seen
            .requests
            .iter()
            .take_while(|it| it.ended_ms < first_fault_ms);
        before.any(|it| {
            (&it.region, it.operation, &it.error)
                == (&request.region, request.operation, &request.error)
        })
    }

    /// A request of an earlier outage counts if it has blocked the whole service.
    fn request_without_timeout(&self) -> Option<&ServiceRequest> {
        let is_blocked = self.here.is_empty() && self.elsewhere.is_empty();
        let span = self.span;
        self.seen.requests.iter().find(|it| {
            let is_open = it.began_ms < span.from_ms && it.ended_ms >= span.to_ms;
            it.ended_ms - it.began_ms >= self.seen.probe_timeout_ms
                && (span.contains(it.began_ms) || (is_blocked && is_open))
        })
    }

    /// A request whose operation, or whose key, went to no other region.
    fn operation_without_failover(&self) -> Option<&ServiceRequest> {
        let operations: BTreeSet<_> = self.elsewhere.iter().map(|it| it.operation).collect();
        let keys: BTreeSet<_> = self.elsewhere.iter().map(|it| it.key).collect();
        let stranded = self.here.iter().copied().filter(|it| {
            !operations.contains(&it.operation)
                || (it.key.is_some() && !keys.contains(&it.key) && !keys.contains(&None))
        });
        stranded.min_by_key(|it| !it.operation.is_use())
    }
}
