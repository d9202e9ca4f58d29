//! Collects what was seen of a scenario's service.

mod key_states;
pub(crate) mod request_recorder;

use std::collections::BTreeMap;
use std::time::Duration;

use meridian_analysis::service::{FaultSpan, Observations, ServiceResult};
use meridian_scenario::service::{Service, outage_of};
use meridian_scenario::{Action, Ending, Scenario, StepRecord};

use crate::connection::Connection;
use crate::timeline::TimelineResult;
use request_recorder::RequestRecorder;

/// A request that hangs is recorded only when the cluster notices that its client has gone.
const LAST_REQUESTS_DELAY: Duration = Duration::from_millis(300);

pub struct ServiceRun {
    pub result: ServiceResult,
    pub observations: Observations,
    pub(crate) warnings: Vec<String>,
}

/// Call this after the service has stopped and the faults have ended.
pub(crate) async fn observe(
    (scenario, service): (&Scenario, &Service),
    timeline: &mut TimelineResult,
    recorder: &RequestRecorder,
    cluster: &Connection,
) -> ServiceRun {
    tokio::time::sleep(LAST_REQUESTS_DELAY).await;
    let recorded = recorder.take(timeline.zero);
    let probes = std::mem::take(&mut timeline.probes);
    let end_ms = probes.last().map_or(0, |it| it.began_ms);
    let observations = Observations {
        probes,
        probe_timeout_ms: service.timeout.ms(),
        keys: key_states::read(cluster, &recorded.requests).await,
        requests: recorded.requests,
        faults: fault_spans(scenario, &timeline.steps, end_ms),
        end_ms,
    };
    let failure = timeline.exit.and_then(|it| it.failure());
    let failure = match &timeline.ready_error {
        Some(error) => Some(format!(
            "was not ready after {}: {error}",
            service.ready_within
        )),
        None if observations.probes.is_empty() => {
            failure.map(|it| format!("{it} before it was ready"))
        }
        None => failure,
    };
    let result = ServiceResult::of(&observations, failure);
    let gap = recorded.gap.map(|why| {
        format!("the times and the ciphertexts are based on only some KMS requests: {why}")
    });
    ServiceRun {
        warnings: gap.into_iter().chain(result.warnings.clone()).collect(),
        result,
        observations,
    }
}

fn fault_spans(scenario: &Scenario, steps: &[StepRecord], end_ms: i64) -> Vec<FaultSpan> {
    let actions: BTreeMap<_, _> = scenario
        .timeline
        .iter()
        .map(|it| (&it.name, &it.action))
        .collect();
    let span = |record: &StepRecord| {
        let (Action::Fault { fault, .. }, Ending::Done) =
            (actions.get(&record.step)?, &record.ending)
        else {
            return None;
        };
        let (outage, from_ms) = (outage_of(fault), record.ended_ms?);
        Some(FaultSpan {
            step: record.step.clone(),
            fault: outage.map_or_else(|| meridian_chaos::words(fault), |it| it.1.to_owned()),
            region: outage.map(|it| it.0.to_owned()),
            injected_ms: record.began_ms?,
            from_ms,
            to_ms: record
                .fault_ended_ms
                .unwrap_or(end_ms)
                .min(end_ms)
                .max(from_ms),
        })
    };
    steps.iter().filter_map(span).collect()
}
