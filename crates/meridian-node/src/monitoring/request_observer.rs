//! Passes each finished request to the metrics, the console's events and the request log.

use std::sync::Arc;
use std::time::{Duration, Instant};

use meridian_api::{Observer, OutcomeSlot, RefusedCall, RequestRecord};
use meridian_chaos::explain::Cause;
use meridian_kms::Reason;

use crate::events::event::LiveEvent;
use crate::events::recent_events::RecentEvents;
use crate::monitoring::metrics::Metrics;
use crate::requests::listener::RequestListener;
use crate::requests::log::RequestLog;
use crate::routing::all_regions::AllRegions;
use crate::topology::node_name::node_names;

pub struct RequestObserver {
    pub metrics: Metrics,
    pub events: Arc<RecentEvents>,
    pub requests: Arc<RequestLog>,
    pub listener: Option<Arc<dyn RequestListener>>,
    pub regions: Arc<AllRegions>,
}

impl RequestObserver {
    /// Names the nodes of this process whose writes wait for disk space.
    fn full_volumes(&self, region: &str) -> Option<String> {
        let name = region.parse().ok()?;
        let region = self.regions.local(&name)?;
        let is_full = |id: &u64| {
            region
                .node(*id)
                .is_some_and(|it| it.node().group.status().disk_full)
        };
        let full: Vec<_> = region.running().filter(is_full).collect();
        (!full.is_empty()).then(|| node_names(&name, &full))
    }
}

impl Observer for RequestObserver {
    fn finished(
        &self,
        region: &str,
        operation: &'static str,
        outcome: &'static str,
        elapsed: Duration,
    ) {
        self.metrics.finished(region, operation, outcome, elapsed);
        self.events.uncounted_calls.note();
    }

    fn lookup_finished(
        &self,
        region: &str,
        operation: &'static str,
        outcome: &'static str,
        elapsed: Duration,
    ) {
        self.metrics
            .lookup_finished(region, operation, outcome, elapsed);
    }

    fn refused(&self, call: &RefusedCall<'_>) {
        self.events.refused(|at_ms, now| {
            let mut regions = now.regions.iter();
            Some(LiveEvent::Refused {
                at_ms,
                region: regions.position(|(it, _)| it.as_str() == call.region)?,
                operation: call.operation,
                key_id: call.key_id.map(str::to_owned),
                code: call.code,
                message: call.message.to_owned(),
                reason: call.reason.map(|it| Reason::new(it.kind, &it.text)),
                explanation: call.slot.get().and_then(|it| it.explanation).map(Box::new),
            })
        });
    }

    fn unknown_access_key(&self, region: &str, operation: &str, code: &str, slot: &OutcomeSlot) {
        let region = region.parse().ok().and_then(|it| self.regions.local(&it));
        if let Some(kms) = region.and_then(|it| it.pick()) {
            kms.explain_unknown_access_key(operation, code, slot.clone());
        }
    }

    fn other_service(&self, service: Option<&str>) {
        if let Some(listener) = &self.listener {
            listener.other_service(service);
        }
    }

    fn samples(&self, started: Instant) -> bool {
        self.listener.is_some() || self.requests.samples(started)
    }

    fn samples_failure(&self) -> bool {
        self.requests.samples_failure()
    }

    fn log(&self, mut record: RequestRecord) {
        if let Some(listener) = &self.listener {
            listener.finished(&record);
            let is_sampled = self.requests.samples(Instant::now())
                || (record.has_failed() && self.requests.samples_failure());
            if !is_sampled {
                return;
            }
        }
        if let (Some(region), Some(explanation)) = (&record.region, &mut record.explanation)
            && explanation.cause == Cause::RegionUnavailable
            && let Some(nodes) = self.full_volumes(region)
        {
            explanation.text += &format!(" The data volume of {nodes} is full.");
        }
        self.requests.add(record);
    }
}
