//! Applies the faults on one request, records how far it comes, and explains its result. A tracker
//! that is dropped first explains a request whose client has given up.

use std::sync::Arc;
use std::time::Duration;

use meridian_api::{CallError, OutcomeSlot};
use meridian_chaos::explain::{Applied, Certainty, RequestEnd, RequestOutcome, StaleRead};
use meridian_chaos::{CallEffects, Effect, Part, Stage};
use meridian_kms::{Caller, KeyRef, ReasonKind, Response, WATCH_KEY_SET};
use meridian_serving::{pass_on, refusal_by_fault};

use crate::peers::request_site::{RequestSite, RequestTrace};
use crate::recorder::open_call::OpenCall;
use crate::serving::reset::interrupted;
use crate::serving::services::Services;
use crate::time::pending_work::WorkGuard;
use crate::time::timers::TimerKind;

/// How the history gets the request.
pub(super) enum Recording {
    Off,
    Call(Box<OpenCall>),
    /// A request to STS or IAM, or a message of a stream.
    Other {
        invocation: Option<String>,
    },
}

impl Recording {
    pub fn other(caller: &Caller) -> Recording {
        match caller.is_lookup() {
            true => Recording::Off,
            false => Recording::Other {
                invocation: caller.invocation.clone(),
            },
        }
    }
}

pub(super) struct RequestTracker {
    services: Arc<Services>,
    site: RequestSite,
    trace: RequestTrace,
    applied: Applied,
    /// The leader and its term when the request arrived.
    leader: Option<(u64, u64)>,
    recording: Recording,
    /// Taken when the request ends.
    slot: Option<OutcomeSlot>,
    /// Makes a skip that has ended the delay wait for the request.
    after_delay: Option<WorkGuard>,
}

impl RequestTracker {
    pub fn new(
        services: &Arc<Services>,
        operation: &str,
        effects: Option<CallEffects>,
        recording: Recording,
        slot: OutcomeSlot,
    ) -> RequestTracker {
        let site = services.node.site();
        RequestTracker {
            services: services.clone(),
            trace: site.trace(operation),
            site,
            applied: Applied {
                effects: effects.unwrap_or_default(),
                ..Applied::default()
            },
            leader: services.node.known_leader(),
            recording,
            slot: Some(slot),
            after_delay: None,
        }
    }

    pub fn set_key(&mut self, key: Option<KeyRef>) {
        self.trace.key = key;
    }

    pub fn set_stale_read(&mut self, stale_read: Option<StaleRead>) {
        self.applied.stale_read = stale_read;
    }

    /// Whether a fault asks the work to return a short page.
    pub fn shortens_page(&self) -> bool {
        self.applied.effects.short_page
    }

    /// Runs `work` as the faults allow.
    ///
    /// # Errors
    /// The error that a fault injects.
    pub async fn run<T>(&mut self, work: impl Future<Output = T>) -> Result<T, CallError> {
        // Every field is named, so that a new one has to be handled here.
        let CallEffects {
            delay_ms,
            hang,
            response_delay_ms,
            disconnect: _,
            refuse: _,
            short_page: _,
            reset: _,
            lose_answer: _,
            faults: _,
        } = self.applied.effects;
        let node = &self.services.node;
        if node.faults.condition(node.region.as_str(), node.id).paused {
            self.applied.waited_for_leader = true;
            node.resumed().await;
        }
        self.wait(Stage::Delayed, delay_ms).await;
        if hang {
            self.after_delay = None;
            self.applied.stage = Stage::Hung;
            if self.trace.operation == WATCH_KEY_SET {
                // The record of the wait needs the cause while the stream is still open.
                self.finish(RequestEnd::Cancelled, None);
            }
            self.services.reset.received().await;
            return Err(interrupted());
        }
        if let Some(refusal) = refusal_by_fault(&self.applied.effects) {
            self.applied.stage = self.applied.effects.last_stage();
            return Err(refusal);
        }
        self.applied.stage = Stage::Executing;
        let result = work.await;
        self.wait(Stage::ResponseDelayed, response_delay_ms).await;
        self.applied.stage = self.applied.effects.last_stage();
        pass_on(&self.applied.effects, Ok(result))
    }

    async fn wait(&mut self, stage: Stage, ms: u64) {
        self.applied.stage = stage;
        if ms > 0 {
            let (node, clock) = (&self.services.node, &self.services.node.faults.clock);
            let delay = clock.work().track(async {
                clock
                    .sleep(Duration::from_millis(ms), TimerKind::Delay)
                    .await;
                node.begin_work()
            });
            self.after_delay = None;
            self.after_delay = self.services.reset.unless_reset(delay).await;
        }
    }

    /// Ends a KMS request.
    pub fn finish_call(mut self, result: &Result<Response, CallError>) {
        self.finish_with(result.as_ref().err());
        if let Recording::Call(call) = std::mem::replace(&mut self.recording, Recording::Off) {
            call.end(result);
        }
    }

    pub fn finish_with(&mut self, error: Option<&CallError>) {
        let end = error.map_or(RequestEnd::Succeeded, CallError::request_end);
        self.finish(end, error.map(CallError::code));
    }

    /// Only the first call counts.
    pub fn finish(&mut self, end: RequestEnd<'_>, code: Option<&str>) {
        let Some(slot) = self.slot.take() else {
            return;
        };
        let outcome = self.explain(end);
        match (&mut self.recording, &self.services.recorder) {
            (Recording::Call(call), _) => call.record_outcome(&outcome),
            (Recording::Other { invocation }, Some(recorder)) => {
                let request = (self.trace.operation.as_str(), invocation.as_deref());
                recorder.other_request(&self.site.region, request, code, &outcome);
            }
            (Recording::Off | Recording::Other { .. }, _) => {}
        }
        slot.set(outcome);
    }

    fn explain(&mut self, end: RequestEnd<'_>) -> RequestOutcome {
        let (node, applied) = (&self.services.node, &self.applied);
        let had_no_fault = self.trace.arrived.0.is_empty()
            && applied.effects.faults.is_empty()
            && applied.stale_read.is_none()
            && node.faults.lasting.expired().is_empty();
        if end == RequestEnd::Succeeded && had_no_fault {
            return RequestOutcome::default();
        }
        if applied.stale_read.is_none() {
            self.applied.stale_read = self.stale_principals(&end);
        }
        self.applied.waited_for_leader |= self.leader != node.known_leader();
        let mut states = Vec::new();
        node.states
            .for_each_last_known(|it| states.push(it.clone()));
        self.site
            .explain(&self.trace, Some(&self.applied), end, states)
    }

    /// Stale principals also act during authentication, before there is a request to preview.
    fn stale_principals(&self, end: &RequestEnd<'_>) -> Option<StaleRead> {
        let RequestEnd::Rejected { code, reason } = end else {
            return None;
        };
        let depends_on_principals =
            matches!(reason.kind, ReasonKind::Policy | ReasonKind::Credentials)
                || matches!(
                    *code,
                    "AccessDenied" | "MalformedPolicyDocumentException" | "InvalidArnException"
                );
        let node = &self.services.node;
        let region = node.region.as_str();
        if !depends_on_principals || !node.has_stale_principals() {
            return None;
        }
        let (faults, now_ms) = &self.trace.arrived;
        let lagging = faults.there_in(region, *now_ms).filter(|fault| {
            fault.is_at_node(region, node.id)
                && matches!(&fault.effect, Effect::Stale(it) if it.part() == Part::Principals)
        });
        let (faults, certainty): (Vec<_>, _) = (lagging.cloned().collect(), Certainty::Possible);
        (!faults.is_empty()).then_some(StaleRead {
            faults,
            certainty,
            missed_write: None,
        })
    }
}

impl Drop for RequestTracker {
    fn drop(&mut self) {
        self.finish(RequestEnd::Cancelled, None);
    }
}
