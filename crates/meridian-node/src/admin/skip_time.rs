//! Lets time pass: moves the clocks of all processes from timer to timer, and waits at each for
//! the work that it causes.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::{join, join_all};
use meridian_kms::RegionName;
use meridian_proto::node::v1::{StepClockRequest, StepClockResponse};
use meridian_proto::v1::SkipTimeResponse;
use tokio::time::{Instant, sleep, timeout_at};

use crate::admin::due_work::DueWork;
use crate::topology::addresses::NodeAddress;

/// How long one step may take. That allows for a restart and several elections.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);

/// The same after a step has timed out, so that a broken region does not hold up each one.
const SHORT_STEP_TIMEOUT: Duration = Duration::from_millis(50);

/// How much longer than a step the response of another process may take.
const RESPONSE_MARGIN: Duration = Duration::from_secs(1);

const RESTART_POLL: Duration = Duration::from_millis(20);

pub async fn skip_time(local: DueWork, ms: u64) -> SkipTimeResponse {
    let clock = local.faults.clock.clone();
    clock.make_retries_exact();
    let mut skip = Skip {
        local,
        work_count: None,
        stopped: BTreeSet::new(),
        unreachable: BTreeSet::new(),
        incomplete: None,
    };
    let mut state = skip.step(clock.skipped_ms(), false).await;
    let end_ms = state.skipped_ms.saturating_add_unsigned(ms);
    while state.skipped_ms < end_ms {
        let step_ms = state.max_step_ms.unwrap_or(ms);
        let next_ms = end_ms.min(state.skipped_ms.saturating_add_unsigned(step_ms));
        state = skip.step(next_ms, next_ms == end_ms).await;
    }
    let working = skip.local.working_nodes().into_iter();
    let stopped = working.filter(|(_, nodes)| nodes.is_empty());
    SkipTimeResponse {
        skipped_ms: state.skipped_ms,
        stopped_regions: stopped.map(|(region, _)| region.to_string()).collect(),
        incomplete: skip.incomplete,
        next_event_ms: state.next_event_ms,
    }
}

struct Skip {
    local: DueWork,
    /// The sum of all processes in the last round.
    work_count: Option<u64>,
    /// The addresses of the nodes that a fault has stopped during this skip.
    stopped: BTreeSet<String>,
    /// Those of the nodes that failed to respond without a fault. They are not asked again.
    unreachable: BTreeSet<String>,
    incomplete: Option<String>,
}

/// Why another process has not responded.
enum NoResponse {
    Stopped,
    Unreachable,
}

impl Skip {
    /// One process can make work for another that has responded already, so the rounds repeat until
    /// none has done anything.
    async fn step(&mut self, skipped_ms: i64, save: bool) -> StepClockResponse {
        let timeout = self
            .incomplete
            .as_ref()
            .map_or(STEP_TIMEOUT, |_| SHORT_STEP_TIMEOUT);
        let deadline = Instant::now() + timeout;
        let request = StepClockRequest {
            skipped_ms,
            save,
            timeout_ms: u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX),
        };
        self.local.faults.clock.jump_to(skipped_ms);
        loop {
            let mut state = self.round(request).await;
            if let Some(why) = self
                .unreachable_region()
                .filter(|_| self.incomplete.is_none())
            {
                if Instant::now() < deadline {
                    // Its nodes may be restarting.
                    self.unreachable.clear();
                    sleep(RESTART_POLL).await;
                    continue;
                }
                state.incomplete = Some(why);
            }
            let is_idle = self.work_count.replace(state.work_count) == Some(state.work_count)
                || self.local.directory.is_in_process();
            if !is_idle && Instant::now() >= deadline {
                state
                    .incomplete
                    .get_or_insert_with(|| "the regions kept replicating new writes".into());
            }
            if is_idle || state.incomplete.is_some() {
                self.incomplete = self.incomplete.take().or(state.incomplete.take());
                return state;
            }
        }
    }

    /// Asks every process once, and combines the responses.
    async fn round(&mut self, request: StepClockRequest) -> StepClockResponse {
        let mut peers = Vec::new();
        for region in self.local.directory.names() {
            for node in self.local.directory.nodes(&region) {
                if !self.local.regions.has(&region, node.id)
                    && !self.unreachable.contains(&node.peer_address)
                {
                    peers.push((region.clone(), node));
                }
            }
        }
        let asked = join_all(
            peers
                .iter()
                .map(|(region, node)| self.ask(region, node, request)),
        );
        let (mut all, responses) = join(self.local.step(request), asked).await;
        let min = |one: Option<u64>, other: Option<u64>| one.into_iter().chain(other).min();
        for ((_, node), response) in peers.into_iter().zip(responses) {
            match response {
                Ok(it) => {
                    all = StepClockResponse {
                        skipped_ms: all.skipped_ms.max(it.skipped_ms),
                        max_step_ms: min(all.max_step_ms, it.max_step_ms),
                        next_event_ms: min(all.next_event_ms, it.next_event_ms),
                        work_count: all.work_count.wrapping_add(it.work_count),
                        incomplete: all.incomplete.or(it.incomplete),
                    };
                }
                Err(NoResponse::Stopped) => self.stopped.extend([node.peer_address]),
                Err(NoResponse::Unreachable) => self.unreachable.extend([node.peer_address]),
            }
        }
        all
    }

    /// A node that misses a step gets the time with the faults when it starts, or from its log.
    async fn ask(
        &self,
        region: &RegionName,
        node: &NodeAddress,
        request: StepClockRequest,
    ) -> Result<StepClockResponse, NoResponse> {
        let deadline = Instant::now() + Duration::from_millis(request.timeout_ms) + RESPONSE_MARGIN;
        loop {
            if let Ok(mut client) = self.local.directory.client(&node.peer_address)
                && let Ok(Ok(response)) = timeout_at(deadline, client.step_clock(request)).await
            {
                return Ok(response.into_inner());
            }
            let it = self.local.faults.condition(region.as_str(), node.id);
            if it.down || it.disk_full || it.flush_fails || it.start_delay_ms > 0 {
                return Err(NoResponse::Stopped);
            }
            if !self.stopped.contains(&node.peer_address) || Instant::now() >= deadline {
                return Err(NoResponse::Unreachable);
            }
            sleep(RESTART_POLL).await;
        }
    }

    fn unreachable_region(&self) -> Option<String> {
        let directory = &self.local.directory;
        let region = directory.names().into_iter().find(|region| {
            let nodes = directory.nodes(region);
            let missing = nodes
                .iter()
                .filter(|it| self.unreachable.contains(&it.peer_address));
            2 * missing.count() >= nodes.len()
        })?;
        Some(format!("{region} has no majority of nodes that respond"))
    }
}
