//! What the users of a service saw: its probes, its failovers, and whether its data stays readable.

mod chart;
mod ciphertexts;
mod cross_region_reads;
mod key_layout;
mod key_uses;
mod observations;
mod outage;
#[cfg(test)]
mod tests;
mod text;
mod untested;

use serde::Serialize;

use crate::gaps::Gaps;
pub use chart::Chart;
pub use ciphertexts::Ciphertexts;
pub use cross_region_reads::CrossRegionReads;
pub use key_layout::key_problems;
pub use key_uses::{Coverage, KeyUse};
pub use observations::{FaultSpan, KeyStates, Observations, ProbeSample, Restart, ServiceRequest};
pub use outage::Outage;
pub use text::most_common;
pub use text::seconds;

#[derive(Clone, Debug, Serialize)]
pub struct ServiceResult {
    /// How the service died or did not get ready, as a predicate.
    pub failure: Option<String>,
    pub probes: usize,
    pub succeeded: usize,
    /// The probes that failed within the allowed time for a failover.
    pub excused: usize,
    /// A failover or failback can have happened up to this much earlier than was measured.
    pub probe_interval_ms: i64,
    pub outages: Vec<Outage>,
    pub key_uses: Vec<KeyUse>,
    pub key_problems: Vec<String>,
    /// They are part of the run's.
    #[serde(skip)]
    pub gaps: Gaps,
    pub ciphertexts: Ciphertexts,
    /// The result in a few sentences, with which every output begins.
    pub summary: Vec<String>,
    /// Why probes failed or ciphertexts are unreadable. Outages with the same cause share an entry.
    pub causes: Vec<ServiceCause>,
    pub warnings: Vec<String>,
    /// Requests that no probe has caused hide when the users are back in a region.
    pub has_background_requests: bool,
    pub chart: Chart,
}

#[derive(Clone, Debug, Serialize)]
pub struct ServiceCause {
    pub when: String,
    pub text: String,
}

impl ServiceResult {
    pub fn of(seen: &Observations, failure: Option<String>) -> ServiceResult {
        let mut result = ServiceResult {
            failure,
            probes: seen.probes.len(),
            succeeded: seen.probes.iter().filter(|it| it.error.is_none()).count(),
            outages: seen
                .faults
                .iter()
                .filter_map(|it| Outage::of(it, seen))
                .collect(),
            excused: 0,
            probe_interval_ms: seen.probe_interval_ms,
            key_uses: KeyUse::all(seen),
            key_problems: key_problems(seen),
            gaps: Gaps::default(),
            ciphertexts: Ciphertexts::of(seen),
            summary: Vec::new(),
            causes: Vec::new(),
            warnings: Vec::new(),
            has_background_requests: seen.has_background_requests(),
            chart: Chart::of(seen),
        };
        if result.failure.is_some() {
            // The end of the service has cut this outage short, and is its cause.
            result
                .outages
                .retain(|it| it.to_ms < seen.end_ms || it.restart.is_some());
        } else {
            result.gaps = untested::gaps(seen, &result.outages, &result.key_uses);
        }
        let failed = result.probes - result.succeeded;
        result.excused = failed.min(result.outages.iter().map(|it| it.excused).sum());
        // An error of KMS explains a failed restart, whatever the load.
        let is_explained = result
            .outages
            .iter()
            .any(|it| it.restart_cause(seen).is_some());
        let has_failed = !is_explained && (failed > result.excused || result.failure.is_some());
        if let Some(evidence) = seen.overload.as_ref().filter(|_| has_failed) {
            result.gaps.add(
                format!("whether the failures are the service's own: this machine was overloaded, with {evidence}"),
                "repeat the run on an idle machine, or raise --probe-interval and --probe-timeout",
            );
        }
        result.warnings = result
            .gaps
            .warnings()
            .chain(result.background_warning())
            .map(str::to_owned)
            .collect();
        result.summary = [
            result.probes_text(),
            result.failover_text(),
            result.failback_text(),
            result.restarts_text(),
            result.ciphertexts_text(),
        ]
        .into_iter()
        .flatten()
        .collect();
        result.causes = result.find_causes(seen);
        result
    }

    /// The outages that the service had to deal with.
    pub fn affecting(&self) -> impl Iterator<Item = &Outage> + Clone {
        self.outages.iter().filter(|it| it.affected)
    }

    pub fn background_warning(&self) -> Option<&'static str> {
        (self.has_background_requests && self.affecting().any(|it| it.failover_ms.is_some())).then_some(
            "keys were also used between the probes, as by a health check: the failovers and failbacks include those requests")
    }

    /// Whether a new process got ready while a region of its keys was down.
    pub fn has_started_in_outage(&self) -> bool {
        let mut ready = self
            .outages
            .iter()
            .filter(|it| it.restart.as_ref().is_some_and(|it| it.is_ready));
        ready.any(|outage| self.key_uses.iter().any(|it| it.region == outage.region))
    }

    fn restarts_text(&self) -> Option<String> {
        let all = self.outages.iter().filter_map(|it| it.restart.as_ref());
        let times = all
            .clone()
            .filter(|it| it.is_ready)
            .map(|it| it.to_ms - it.from_ms);
        let (ready, of) = (times.clone().count(), all.count());
        (of > 0).then(|| {
            format!(
                "got ready after {ready} of {of} restarts during an outage{}",
                at_most(times)
            )
        })
    }

    /// The longest of some times that probes have measured.
    fn measured(&self, times: impl Iterator<Item = i64>) -> String {
        match at_most(times) {
            text if text.is_empty() => text,
            text => format!(
                "{text} (probed every {} s)",
                self.probe_interval_ms as f64 / 1000.0
            ),
        }
    }

    pub fn probes_text(&self) -> Option<String> {
        // Rounded down, so that 100% means all.
        let percent = (self.succeeded * 1000).checked_div(self.probes)? as f64 / 10.0;
        let excused = match self.excused {
            0 => String::new(),
            count => format!(", and {count} failed within the allowed time for a failover"),
        };
        Some(format!(
            "{} of {} probes succeeded ({percent}%){excused}",
            self.succeeded, self.probes
        ))
    }

    fn failover_text(&self) -> Option<String> {
        self.outages.first()?;
        let (times, of) = (
            self.affecting().filter_map(|it| it.failover_ms),
            self.affecting().count(),
        );
        Some(match of {
            0 if self.has_started_in_outage() => {
                "once ready, it sent no request to a region that was down".into()
            }
            0 if self.failure.is_some() => return None,
            0 => "no outage hit a region that the service was using".into(),
            _ => format!(
                "failed over in {} of {of} outages that affected it{}",
                times.clone().count(),
                self.measured(times)
            ),
        })
    }

    fn failback_text(&self) -> Option<String> {
        let of = self
            .affecting()
            .filter(|it| it.failover_ms.is_some() && it.could_fail_back)
            .count();
        let times = self.affecting().filter_map(|it| it.failback_ms);
        (of > 0).then(|| {
            format!(
                "failed back after {} of {of} failovers{}",
                times.clone().count(),
                self.measured(times)
            )
        })
    }

    pub fn ciphertexts_text(&self) -> Option<String> {
        let Ciphertexts {
            encrypted,
            decryptable,
            ..
        } = self.ciphertexts;
        (encrypted > 0).then(|| format!("{decryptable} of {encrypted} ciphertexts from the outages can be decrypted in their key's other regions"))
    }

    fn find_causes(&self, seen: &Observations) -> Vec<ServiceCause> {
        let mut causes: Vec<ServiceCause> = Vec::new();
        let mut add =
            |when: String, text: String| match causes.iter_mut().find(|it| it.text == text) {
                Some(known) if known.when.contains(&when) => {}
                Some(known) => known.when += &format!(", {when}"),
                None => causes.push(ServiceCause { when, text }),
            };
        for problem in self
            .key_problems
            .iter()
            .filter(|_| !self.outages.is_empty())
        {
            add("keys".into(), problem.clone());
        }
        for outage in &self.outages {
            if let Some(cause) = outage.restart_cause(seen) {
                add(format!("restart during {}", outage.title()), cause);
            }
            if let Some(cause) = &outage.cause {
                add(outage.title(), cause.clone());
            }
        }
        for (earlier, outage) in self.outages.iter().zip(self.outages.iter().skip(1)) {
            if let Some(overlap) = outage.overlap_with(earlier) {
                add(outage.title(), overlap);
            }
        }
        let outages = || seen.faults.iter().filter(|it| it.region.is_some());
        let is_outside = |began_ms, ended_ms| {
            outages().all(|it| ended_ms < it.injected_ms || began_ms >= it.to_ms)
        };
        let probes = seen
            .probes
            .iter()
            .filter(|it| is_outside(it.began_ms, it.ended_ms));
        let errors: Vec<_> = probes.filter_map(|it| it.error.as_ref()).collect();
        let requests = seen
            .requests
            .iter()
            .filter(|it| is_outside(it.began_ms, it.ended_ms));
        let failed_request = most_common(requests.filter_map(ServiceRequest::failure));
        match (most_common(&errors), failed_request) {
            (Some(error), request) => {
                let more = request
                    .map(|it| format!(" In that time, {it}"))
                    .unwrap_or_default();
                add(
                    "outside the outages".into(),
                    format!("{} of the probes failed: {error}.{more}", errors.len()),
                );
            }
            (None, Some(request)) if self.probes == 0 => add("while it started".into(), request),
            (None, _) => {}
        }
        for problem in &self.ciphertexts.problems {
            add("ciphertexts".into(), problem.clone());
        }
        causes
    }
}

fn at_most(times: impl Iterator<Item = i64>) -> String {
    times
        .max()
        .map(|it| format!(", in at most {}", seconds(it)))
        .unwrap_or_default()
}
