//! How a service came through one outage of a region.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::observations::{FaultSpan, Observations, ProbeSample, Restart, ServiceRequest};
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
    /// Those that failed within the allowed time for a failover.
    pub excused: usize,
    pub restart: Option<Restart>,
    pub slowest_probe_ms: i64,
    /// The other regions that served its requests.
    pub served_by: BTreeSet<String>,
    /// From when the outage reached the service until another region served, and probes succeeded for
    /// good. A cache or a long probe interval delays the former.
    pub failover_ms: Option<i64>,
    /// From the end of the outage until the region served a request again.
    pub failback_ms: Option<i64>,
    /// How long there was for that, until the next outage or the end.
    pub failback_window_ms: i64,
    /// Whether it used any key in that time.
    pub could_fail_back: bool,
    /// The two times in words.
    pub failover: String,
    pub failback: String,
    /// Why it did not fail over, or lost probes.
    pub cause: Option<String>,
}

/// What happened while one region was down.
struct Window<'a> {
    seen: &'a Observations,
    /// Until the restart, if there was one.
    span: &'a FaultSpan,
    whole: &'a FaultSpan,
    region: &'a str,
    probes: Vec<&'a ProbeSample>,
    /// The requests to that region, and to the others.
    here: Vec<&'a ServiceRequest>,
    elsewhere: Vec<&'a ServiceRequest>,
}

impl Outage {
    /// Nothing for a fault that is no outage.
    pub(super) fn of(whole: &FaultSpan, seen: &Observations) -> Option<Outage> {
        let span = &seen.until_restart(whole);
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
                whole,
                region,
                probes,
                here,
                elsewhere,
            }
            .outage(),
        )
    }

    /// Why a new process did not get ready.
    pub(super) fn restart_cause(&self, seen: &Observations) -> Option<String> {
        let requests = seen.requests_of(self.restart.as_ref().filter(|it| !it.is_ready)?);
        let elsewhere = requests.clone().filter(|it| it.region != self.region);
        most_common(elsewhere.filter_map(ServiceRequest::failure)).or_else(|| {
            let last = requests.filter(|it| it.region == self.region).last()?;
            Some(format!("No failover at start-up: {}", last.failure()?))
        })
    }

    /// For an outage that went badly while the service still avoided the region of the one before.
    pub(super) fn overlap_with(&self, earlier: &Outage) -> Option<String> {
        let is_still_away = earlier.failover_ms.is_some()
            && earlier.could_fail_back
            && earlier.failback_ms.is_none();
        (is_still_away && self.cause.is_some() && self.region != earlier.region).then(|| {
            format!(
                "This outage began {} after {} had recovered, and the service had not failed back yet. \
                 If it may take longer, say so, as in --limit 'fails back within 15s', which lengthens the pause.",
                seconds(earlier.failback_window_ms), earlier.region
            )
        })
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
        let reached_ms = self.reached_ms();
        let served = self.elsewhere.iter().filter(|it| it.has_served());
        let served_by: BTreeSet<_> = served.clone().map(|it| it.region.clone()).collect();
        let served_ms = served.map(|it| it.ended_ms - span.from_ms).min();
        let is_decided =
            served_ms.is_some() || reached_ms.is_some_and(|it| self.seen.had_time(span, it));
        let affected = has_lost_probes || is_decided && self.was_in_use();
        let unnoticed_ms = reached_ms.map_or(0, |it| it - span.from_ms);
        let failover_ms = self
            .recovery_ms(span.from_ms + unnoticed_ms)
            .zip(served_ms)
            .filter(|_| affected)
            .map(|(probes, served)| probes.max(served - unnoticed_ms));
        let is_in_time = failover_ms
            .zip(self.seen.failover_grace_ms)
            .is_some_and(|(took, allowed)| took <= allowed);
        let overlapping = self
            .seen
            .probes
            .iter()
            .filter(|it| it.ended_ms >= span.injected_ms && it.began_ms < span.to_ms);
        let excused = overlapping
            .filter(|it| is_in_time && it.error.is_some())
            .count();
        let span = self.whole;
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
        let could_fail_back = failback_ms.is_some() || !self.is_idle(span.to_ms..next_ms);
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
            excused,
            restart: self.seen.restart_in(span).cloned(),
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
            could_fail_back,
            failover: match (affected, failover_ms) {
                (_, Some(ms)) => seconds(ms),
                (true, None) if is_partial => "unreliable".into(),
                (true, None) => "never".into(),
                (false, None) if reached_ms.is_none() => "no request".into(),
                (false, None) => "region not in use".into(),
            },
            failback: match (failover_ms, failback_ms) {
                (Some(_), None) if !could_fail_back => "no request".into(),
                (_, Some(ms)) => seconds(ms),
                (Some(_), None) => format!("not within {}", seconds(failback_window_ms)),
                (None, None) => String::new(),
            },
            cause: (has_lost_probes && !is_in_time || (affected && failover_ms.is_none()))
                .then(|| self.cause(failover_ms.is_some())),
        }
    }

    fn is_idle(&self, time: std::ops::Range<i64>) -> bool {
        !self
            .seen
            .requests
            .iter()
            .any(|it| it.is_work && time.contains(&it.began_ms))
    }

    /// The start of the first use of a key, or of the first probe that failed.
    fn reached_ms(&self) -> Option<i64> {
        let uses = self
            .here
            .iter()
            .chain(&self.elsewhere)
            .filter(|it| it.is_work);
        let failed = self.probes.iter().filter(|it| it.error.is_some());
        uses.map(|it| it.began_ms)
            .chain(failed.map(|it| it.began_ms))
            .min()
    }

    fn was_in_use(&self) -> bool {
        let time =
            self.span.from_ms - RECENT_USE_MS.max(2 * self.seen.probe_interval_ms)..self.span.to_ms;
        let mut uses = self.seen.requests.iter().filter(|it| it.is_work);
        uses.any(|it| it.region == self.region && time.contains(&it.began_ms))
    }

    /// The time until each probe has its first success after its last failure. A success after the
    /// end of the outage proves nothing, nor does a series that is no longer than one between failures.
    fn recovery_ms(&self, reached_ms: i64) -> Option<i64> {
        let mut by_probe: BTreeMap<usize, Vec<&ProbeSample>> = BTreeMap::new();
        for sample in &self.probes {
            by_probe.entry(sample.probe).or_default().push(sample);
        }
        let times = by_probe.values().map(|samples| {
            let mut series = samples.split(|it| it.error.is_some());
            let last = series.next_back()?;
            // Each probe may have a cache of its own.
            let since_ms = samples
                .iter()
                .find(|it| it.error.is_some())
                .map_or(reached_ms, |it| it.began_ms);
            let is_stable = series.skip(1).all(|it| it.len() < last.len());
            let first_ms = last.iter().map(|it| it.ended_ms).min()?;
            (is_stable && first_ms < self.span.to_ms).then_some(first_ms - since_ms)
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
        self.seen.before_faults().any(|it| {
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
                || it.key.is_some_and(|key| {
                    keys.iter()
                        .all(|other| other.is_some_and(|it| !self.seen.can_replace(key, it)))
                })
        });
        stranded.min_by_key(|it| !it.operation.is_use())
    }
}
