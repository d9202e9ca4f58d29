//! Decides which attempts are in the scope of a test fault, and when it ends. The node applies it.

mod hide;
mod released_stale;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use meridian_chaos::{At, Effect, Fault, Service};
use meridian_kms::Region;
use meridian_node::{EmulatedClock, InjectedState, Injection};
use meridian_proto::v1::Delay;
use meridian_scenario::Span;
use meridian_scenario::planned_fault::{
    FaultScope, OUTAGE_ATTEMPTS, PlannedAction, PlannedFault, SDK_ATTEMPTS,
};

use crate::races::{RacePlace, Write};
use crate::trace::TracedRequest;

/// An outage ends for a client that keeps retrying, which would otherwise never finish: after so
/// many failed requests in a row, or so many attempts of one request.
const OUTAGE_REQUESTS: usize = 12;
/// How long one request may go on failing beyond the default number of attempts.
const RETRY_TIME_MAX: Duration = Duration::from_secs(10);
/// A brief outage ends after so many failed requests, and any outage once it has also lasted this long.
const BRIEF_OUTAGE_REQUESTS: usize = 3;
const OUTAGE_TIME: Duration = Duration::from_secs(3);
/// An outage with a duration ends after so many attempts, which take real time.
const TIMED_OUTAGE_ATTEMPTS: u64 = 2_000;

/// A fault that has begun.
pub(crate) struct ActiveFault {
    pub planned: PlannedFault,
    /// The fault that goes with each attempt in scope, unless the whole cluster has it.
    pub scoped: Option<Arc<Fault>>,
    /// How many attempts it went with.
    pub attempts: u64,
    /// The index of the request at which it began.
    pub trigger: usize,
    pub is_over: bool,
    clock: EmulatedClock,
    began: Duration,
    /// The region before that request.
    earlier_state: Option<Arc<Region>>,
    /// What the attempts of that request have written.
    pub hidden_writes: Vec<Arc<Write>>,
    /// Where later requests have depended on them.
    racing_places: BTreeSet<RacePlace>,
    /// The requests that count towards `until`, or that an outage has refused in a row.
    counted: usize,
    /// All requests that an outage has refused.
    refused: usize,
    /// When the requests that a quota has admitted are paid for.
    quota_used_until: Duration,
    /// When a broken stream can be opened again.
    reopens_at_ms: Option<i64>,
}

impl ActiveFault {
    pub fn begin(
        id: String,
        planned: PlannedFault,
        trigger: usize,
        state: Option<Arc<Region>>,
        clock: EmulatedClock,
    ) -> ActiveFault {
        let scoped = match &planned.action {
            PlannedAction::Inject(fault) if planned.scope != FaultScope::Cluster => {
                let fault = Fault::from_proto((**fault).clone(), id, 0);
                Some(Arc::new(fault.expect("a planned effect fits its target")))
            }
            _ => None,
        };
        ActiveFault {
            planned,
            scoped,
            attempts: 0,
            trigger,
            is_over: false,
            began: clock.elapsed(),
            earlier_state: state,
            hidden_writes: Vec::new(),
            racing_places: BTreeSet::new(),
            counted: 0,
            refused: 0,
            reopens_at_ms: None,
            quota_used_until: clock.elapsed(),
            clock,
        }
    }

    pub fn has_expired(&self) -> bool {
        self.ends_at().is_some_and(|it| it <= self.clock.elapsed())
    }

    /// When it ends if no request arrives.
    pub fn ends_at(&self) -> Option<Duration> {
        let lasting = self
            .planned
            .end
            .after
            .map(|it| Duration::from_millis(it.ms().unsigned_abs()));
        let has_attempts_left = matches!(self.planned.scope, FaultScope::Attempts(_))
            && self.attempts < SDK_ATTEMPTS as u64;
        lasting
            .filter(|_| !has_attempts_left)
            .map(|it| self.began + it)
    }

    /// Whether a closed connection stands in for silence, because a plugin makes a timeout of it.
    pub fn times_out(&self, request: &TracedRequest) -> bool {
        self.planned.scope == FaultScope::TestRequests
            && request.client.can_time_out
            && self
                .scoped
                .as_ref()
                .is_some_and(|it| it.effect == Effect::Hang(()))
    }

    /// The effect and its time, if the client's plugin carries it out. A delay can then be skipped.
    pub fn for_plugin(&self, request: &TracedRequest) -> Option<(&'static str, u64)> {
        let client = &request.client;
        match (
            &self.planned.action,
            self.scoped.as_ref().map(|it| &it.effect),
        ) {
            (PlannedAction::Idle(time), _) if client.sees_cache_hits => {
                Some(("idle", time.ms().unsigned_abs()))
            }
            (_, Some(Effect::DelayResponse(it))) if client.can_skip_delay(it.by_ms) => {
                Some(("delay", it.by_ms))
            }
            _ => None,
        }
    }

    /// Adds the fault to the newest attempt of a request. Returns whether that can notice it.
    pub fn apply(
        &mut self,
        requests: &[TracedRequest],
        index: usize,
        injection: &mut Injection,
    ) -> bool {
        let (trigger, request) = (&requests[self.trigger], &requests[index]);
        let is_in_test = request.scope.test == trigger.scope.test;
        let is_shared = match self.planned.scope {
            // A fixture may have created the application.
            FaultScope::LaterUses => is_in_test && !request.is_from_test_code(),
            _ => request.shares_faults_with(trigger),
        };
        self.is_over |= self.planned.end.on_check && is_in_test && !is_shared;
        if self.is_over || !is_shared {
            return false;
        }
        let (is_trigger, attempt) = (index == self.trigger, request.attempts.len());
        let is_in_scope = match self.planned.scope {
            FaultScope::Attempts(first) => is_trigger && attempt <= first,
            FaultScope::Reopened(delay) if !is_trigger => {
                return request.is_like(trigger)
                    && trigger.end().is_injected()
                    && self.delay_reopening(delay, injection);
            }
            FaultScope::Reopened(_) => attempt == 1,
            FaultScope::TestRequests => self.is_in_outage(request, trigger),
            FaultScope::TestReads(part) => {
                released_stale::affects(request, part, trigger)
                    && !self.skips()
                    && self.count(request)
            }
            // `hide_from` decides.
            FaultScope::Races => false,
            FaultScope::SameList => {
                request.operation == trigger.operation
                    && request.region == trigger.region
                    && (request.details.has_marker || request.path() == trigger.path())
            }
            FaultScope::AboveRate(per_second) => {
                request.operation == trigger.operation
                    && request.region == trigger.region
                    && !self.admits(per_second)
            }
            FaultScope::LaterUses => {
                self.is_over = !is_trigger && request.is_like(trigger);
                request.uses_result_of(trigger) && !request.may_share_call_with(trigger)
            }
            FaultScope::Cluster => {
                is_trigger || request.may_share_key_with(trigger) && self.count(request)
            }
        };
        if let Some(mut fault) = self.scoped.clone().filter(|_| is_in_scope) {
            if self.times_out(request) {
                Arc::make_mut(&mut fault).effect = Effect::Disconnect(());
            }
            // A session is valid in every region.
            if request.region != trigger.region
                && let At::Calls(calls) = &mut Arc::make_mut(&mut fault).at
            {
                calls.region = request.region.to_string();
            }
            self.attempts += 1;
            // Of several faults, the last one in the scenario wins.
            match fault.is_on_reads() {
                true => {
                    injection.stale = self.earlier_state.clone().map(|state| InjectedState {
                        fault,
                        state,
                        missed_write: trigger.operation.clone(),
                        authenticates: false,
                    })
                }
                false if self.for_plugin(request).is_some() => {}
                false => injection.faults.insert(0, fault),
            }
        }
        is_in_scope
    }

    /// Holds back new streams until `delay` after the first of them. Returns whether this is one.
    fn delay_reopening(&mut self, delay: Span, injection: &mut Injection) -> bool {
        let now_ms = self.clock.elapsed_ms();
        let left_ms = *self.reopens_at_ms.get_or_insert(now_ms + delay.ms()) - now_ms;
        let Some(mut fault) = self.scoped.clone().filter(|_| left_ms > 0) else {
            return false;
        };
        Arc::make_mut(&mut fault).effect = Effect::Delay(Delay {
            by_ms: left_ms.unsigned_abs(),
            ..Delay::default()
        });
        injection.faults.push(fault);
        true
    }

    fn skips(&mut self) -> bool {
        let skips = self.planned.skip > 0;
        self.planned.skip -= usize::from(skips);
        skips
    }

    /// A token bucket that holds the requests of one second.
    fn admits(&mut self, per_second: u32) -> bool {
        let (now, second) = (self.clock.elapsed(), Duration::from_secs(1));
        let used_until = self.quota_used_until.max(now) + second / per_second;
        let admits = used_until <= now + second;
        if admits {
            self.quota_used_until = used_until;
        }
        admits
    }

    /// Counts a request towards `until`. Returns whether the fault goes on.
    fn count(&mut self, request: &TracedRequest) -> bool {
        if let Some(until) = &self.planned.end.until
            && until.region == request.region.as_str()
            && request.attempts.len() == 1
        {
            self.counted += 1;
            self.is_over = self.counted > until.requests;
        }
        !self.is_over
    }

    fn is_in_outage(&mut self, request: &TracedRequest, trigger: &TracedRequest) -> bool {
        let is_brief = self.planned.end.on_failover;
        if Service::of_operation(&request.operation) != Service::of_operation(&trigger.operation) {
            return false;
        }
        if request.region != trigger.region {
            (self.counted, self.is_over) = (0, is_brief);
            return false;
        }
        if self.planned.end.after.is_some() {
            self.is_over = self.attempts >= TIMED_OUTAGE_ATTEMPTS;
            return !self.is_over;
        }
        if request.attempts.len() > 1 {
            let attempts = request.attempts.len();
            self.is_over = attempts > self.planned.end.attempts
                || (attempts > OUTAGE_ATTEMPTS
                    && self.clock.elapsed() > self.began + RETRY_TIME_MAX);
            return !self.is_over;
        }
        (self.counted, self.refused) = (self.counted + 1, self.refused + 1);
        let may_end = is_brief || self.clock.elapsed() >= self.began + OUTAGE_TIME;
        self.is_over =
            self.counted > OUTAGE_REQUESTS || may_end && self.refused > BRIEF_OUTAGE_REQUESTS;
        !self.is_over
    }
}

#[cfg(test)]
mod tests {
    use meridian_node::ArrivingCall;
    use serde_json::{Value, json};

    use super::*;
    use crate::trace::builder::TraceBuilder;

    /// Which of these attempts a fault at the first one affects. Each is a region's first two
    /// letters, an operation and an invocation ID.
    fn affected(mut fault: Value, attempts: &[&str]) -> String {
        (fault["region"], fault["operation"]) = (json!("us-test-1"), json!("Encrypt"));
        let fault: meridian_scenario::TestFault = serde_json::from_value(fault).unwrap();
        let mut fault = ActiveFault::begin(
            "a".into(),
            (&fault).into(),
            0,
            None,
            EmulatedClock::default(),
        );
        let mut builder = TraceBuilder::default();
        let apply = |attempt: &&str| {
            let words: Vec<&str> = attempt.split(' ').collect();
            let index = builder.add_attempt(&ArrivingCall {
                digest: None,
                region: format!("{}-test-1", words[0]).parse().unwrap(),
                operation: words[1].into(),
                key: None,
                by_alias: true,
                details: Default::default(),
                target_region: None,
                invocation: Some(words[2].into()),
                request_id: String::new(),
                client_port: None,
                timeout: None,
            });
            match fault.apply(&builder.trace.requests, index, &mut Injection::default()) {
                true => 'x',
                false => '-',
            }
        };
        attempts.iter().map(apply).collect()
    }

    #[test]
    fn a_refusal_affects_only_the_attempts_of_its_request() {
        let refuse = json!({"effect": {"refuse": {"code": "ThrottlingException", "attempts": 2}}});
        let attempts = [
            "us Encrypt 1",
            "us Encrypt 2",
            "us Encrypt 1",
            "us Encrypt 1",
        ];
        assert_eq!(affected(refuse, &attempts), "x-x-");
    }

    #[test]
    fn only_a_brief_outage_ends_with_a_failover() {
        let outage = |brief| json!({"effect": {"outage": {"code": "", "brief": brief}}});
        let attempts = [
            "us Encrypt 1",
            "us Encrypt 1",
            "eu Encrypt 2",
            "us Decrypt 3",
        ];
        assert_eq!(affected(outage(false), &attempts), "xx-x");
        assert_eq!(affected(outage(true), &attempts), "xx--");
    }

    #[test]
    fn an_outage_ends_for_a_client_that_never_gives_up() {
        let outage = json!({"effect": {"outage": {"code": ""}}});
        let requests: Vec<String> = (0..14).map(|it| format!("us Encrypt {it}")).collect();
        let requests: Vec<&str> = requests.iter().map(String::as_str).collect();
        assert_eq!(affected(outage.clone(), &requests), "xxxxxxxxxxxx--");
        assert_eq!(affected(outage, &["us Encrypt 1"; 11]), "xxxxxxxxxx-");
    }

    #[test]
    fn a_stale_view_ends_after_its_reads_in_its_region() {
        let until = json!({"requests": 2, "region": "us-test-1"});
        let stale = json!({"effect": {"stale": "ALIAS"}, "until": until});
        let attempts = [
            "us CreateAlias 1",
            "eu Encrypt 2",
            "us Encrypt 3",
            "us TagResource 4",
            "us Encrypt 5",
            "us Encrypt 6",
        ];
        assert_eq!(affected(stale, &attempts), "--x-x-");
    }
}
