//! Decides which attempts are in the scope of a test fault, and when it ends. The node applies it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use meridian_chaos::{Fault, Service};
use meridian_kms::Region;
use meridian_node::Injection;
use meridian_scenario::planned_fault::{FaultScope, PlannedAction, PlannedFault};

use crate::trace::TracedRequest;

/// An outage ends for a client that keeps retrying, which would otherwise never finish: after so
/// many failed requests in a row, or so many attempts of one request.
const OUTAGE_REQUESTS: usize = 12;
const OUTAGE_ATTEMPTS: usize = 10;
/// A brief outage ends after so many failed requests, and any outage once it has also lasted this long.
const BRIEF_OUTAGE_REQUESTS: usize = 3;
const OUTAGE_TIME: Duration = Duration::from_secs(3);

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
    began: Instant,
    /// The region before that request.
    earlier_state: Option<Arc<Region>>,
    /// The requests that count towards `until`, or that an outage has refused in a row.
    counted: usize,
    /// All requests that an outage has refused.
    refused: usize,
}

impl ActiveFault {
    pub fn begin(
        id: String,
        planned: PlannedFault,
        trigger: usize,
        state: Option<Arc<Region>>,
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
            began: Instant::now(),
            earlier_state: state,
            counted: 0,
            refused: 0,
        }
    }

    pub fn has_expired(&self) -> bool {
        let lasting = self
            .planned
            .end
            .after
            .map(|it| Duration::from_millis(it.ms().unsigned_abs()));
        lasting.is_some_and(|it| self.began.elapsed() >= it)
    }

    /// Adds the fault to the newest attempt of a request. Returns whether that can notice it.
    pub fn apply(
        &mut self,
        requests: &[TracedRequest],
        index: usize,
        injection: &mut Injection,
    ) -> bool {
        let (trigger, request) = (&requests[self.trigger], &requests[index]);
        if self.is_over || !request.shares_faults_with(trigger) {
            return false;
        }
        let (is_trigger, attempt) = (index == self.trigger, request.attempts.len());
        let is_in_scope = match self.planned.scope {
            FaultScope::Attempts(first) => is_trigger && attempt <= first,
            FaultScope::TestRequests => self.is_in_outage(request, trigger),
            FaultScope::TestReads(part) => {
                request.reads_change(part, trigger) && self.count(request)
            }
            FaultScope::Cluster => {
                is_trigger || request.may_share_key_with(trigger) && self.count(request)
            }
        };
        if let Some(fault) = self.scoped.clone().filter(|_| is_in_scope) {
            self.attempts += 1;
            // Of several faults, the last one in the scenario wins.
            match fault.is_on_reads() {
                true => injection.stale = self.earlier_state.clone().map(|it| (fault, it)),
                false => injection.faults.insert(0, fault),
            }
        }
        is_in_scope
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
        if request.attempts.len() > 1 {
            self.is_over = request.attempts.len() > OUTAGE_ATTEMPTS;
            return !self.is_over;
        }
        (self.counted, self.refused) = (self.counted + 1, self.refused + 1);
        let may_end = is_brief || self.began.elapsed() >= OUTAGE_TIME;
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
        let mut fault = ActiveFault::begin("a".into(), (&fault).into(), 0, None);
        let mut builder = TraceBuilder::default();
        let apply = |attempt: &&str| {
            let words: Vec<&str> = attempt.split(' ').collect();
            let index = builder.add_attempt(&ArrivingCall {
                region: format!("{}-test-1", words[0]).parse().unwrap(),
                operation: words[1].into(),
                key: None,
                by_alias: true,
                target_region: None,
                invocation: Some(words[2].into()),
                request_id: String::new(),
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
