//! Judges what one test did under the faults of a trial.

mod harm;

use meridian_chaos::Effect;
use meridian_harness::trace::{AttemptEnd, Frame, TestFailure, TracedRequest};
use meridian_kms::{Operation, RegionName};
use meridian_scenario::{Phase, TestEffect, TestFault};

use crate::cause::{Cause, Rule, place};
use crate::fatal_request::{is_crash, last_unhandled, named_in_error, summary};
use crate::finding::Severity;
use crate::rules::SDK_ATTEMPTS;
use crate::runner::Run;
use crate::suite::Suite;
pub use harm::missing_material;

pub enum Verdict {
    /// No fault began.
    NotReached {
        test_failed: bool,
    },
    Survived,
    /// The test runner's own timeout is shorter than the fault.
    TestTimedOut,
    Problem(Box<Problem>),
}

#[derive(Clone)]
pub struct Problem {
    pub cause: Cause,
    pub severity: Severity,
    /// The index of the fault that is responsible, among those of the trial.
    pub blamed: usize,
    pub fatal: TracedRequest,
    pub frame: Option<Frame>,
    /// The application's own error.
    pub error: String,
    /// The evidence points to the fault, so a flaky test cannot be the cause. Usually the error names
    /// a request that fails only under faults.
    pub is_direct: bool,
    /// How many requests to the fatal one's region noticed the blamed fault, up to that one.
    pub noticed: usize,
}

/// One test in one run.
pub struct Evidence<'a> {
    pub suite: &'a Suite,
    pub calm: &'a Run,
    pub run: &'a Run,
    /// The faults of the trial, and the index of the first among those of the run.
    pub faults: &'a [TestFault],
    pub offset: usize,
}

impl<'a> Evidence<'a> {
    /// The index of the request at which a fault of the trial began.
    pub fn trigger(&self, fault: usize) -> Option<usize> {
        *self.run.trace.triggers.get(self.offset + fault)?
    }

    pub fn verdict(&self) -> Verdict {
        let failure = self.run.failure_of(&self.faults[0].test);
        let began = (0..self.faults.len()).filter_map(|it| Some((self.trigger(it)?, it)));
        let Some((first, _)) = began.clone().min() else {
            let test_failed = failure.is_some();
            return Verdict::NotReached { test_failed };
        };
        let (before, since) = self.run.trace.requests.split_at(first);
        let in_test = since
            .iter()
            .filter(|it| it.scope.test == self.faults[0].test);
        let requests: Vec<&TracedRequest> = in_test.collect();
        let Some(failure) = failure else {
            let harm = began
                .filter_map(|(_, fault)| self.unnoticed_harm(fault, &requests))
                .next();
            return harm.map_or(Verdict::Survived, |it| Verdict::Problem(Box::new(it)));
        };
        if failure.timed_out && self.faults.iter().any(takes_time) {
            return Verdict::TestTimedOut;
        }
        let named = named_in_error(&requests, &failure);
        let noticed = || {
            let mut reads = requests[1..].iter().copied();
            let is_stale = |it: usize| matches!(self.faults[it].effect, TestEffect::Stale(_));
            reads.find(|it| self.fault_of(it).is_some_and(is_stale))
        };
        let unhandled = last_unhandled(&requests, self.suite);
        let fatal = named.or(unhandled).or_else(noticed).unwrap_or(requests[0]);
        // Without a fault of its own, it is the last one that began before it.
        let position = before.len()
            + since
                .iter()
                .position(|it| std::ptr::eq(it, fatal))
                .unwrap_or_default();
        let preceding = began.filter(|(trigger, _)| *trigger <= position).max();
        let blamed = self
            .fault_of(fatal)
            .or(preceding.map(|it| it.1))
            .unwrap_or_default();
        let rule = self.rule(blamed, fatal, named.is_some(), &failure, &requests);
        let in_fixture = failure.phase != Phase::Body || self.suite.is_in_fixture(requests[0]);
        let mut problem = self.problem(rule, blamed, fatal, in_fixture, summary(&failure));
        let retries_forever = unhandled.is_some() && self.run.was_stopped_in(&self.faults[0].test);
        problem.is_direct = (named.is_some() || retries_forever)
            && (!fatal.faults.is_empty() || !self.suite.expects_error_of(fatal));
        let noticing = self.run.trace.requests[..=position]
            .iter()
            .enumerate()
            .filter(|(index, it)| {
                Some(*index) != self.trigger(blamed)
                    && it.region == fatal.region
                    && it.faults.contains(&(self.offset + blamed))
            });
        problem.noticed = noticing.count();
        Verdict::Problem(Box::new(problem))
    }

    /// Whether the application neither repeated the request at which the first fault began, nor sent
    /// it elsewhere.
    pub fn swallows_error(&self) -> bool {
        let since = &self.run.trace.requests[self.trigger(0).unwrap_or_default()..];
        let requests: Vec<_> = since
            .iter()
            .filter(|it| it.scope.test == self.faults[0].test)
            .collect();
        last_unhandled(&requests, self.suite).is_some_and(|it| it.end().is_injected())
    }

    /// The last fault of the trial that a request could notice.
    fn fault_of(&self, request: &TracedRequest) -> Option<usize> {
        let own = request
            .faults
            .iter()
            .filter_map(|it| it.checked_sub(self.offset));
        own.filter(|it| *it < self.faults.len()).max()
    }

    fn trigger_request(&self, fault: usize) -> &'a TracedRequest {
        &self.run.trace.requests[self.trigger(fault).unwrap_or_default()]
    }

    fn rule(
        &self,
        blamed: usize,
        fatal: &TracedRequest,
        is_named: bool,
        failure: &TestFailure,
        requests: &[&TracedRequest],
    ) -> Rule {
        let passes_error_on = is_named && !is_crash(failure);
        let is_unretried =
            passes_error_on && fatal.end().is_injected() && fatal.attempts.len() == 1;
        let is_unusable = |code| {
            passes_error_on && fatal.end().code() == Some(code) && self.fault_of(fatal).is_some()
        };
        let gave_up = match &self.faults[blamed].effect {
            TestEffect::Refuse { attempts, .. } if *attempts < SDK_ATTEMPTS => {
                return if is_unretried {
                    Rule::NoRetries
                } else {
                    Rule::ErrorHandling
                };
            }
            TestEffect::Refuse { .. } | TestEffect::Outage { .. } => {
                // A test that expects another error may fail without naming the one that it got.
                let is_last = requests.last().is_some_and(|it| std::ptr::eq(*it, fatal));
                let checks_error = is_last
                    && !is_crash(failure)
                    && self.suite.expects_any_error_at(fatal)
                    && failure.message.contains("Assert");
                matches!(fatal.end(), AttemptEnd::Refused(_)) && (passes_error_on || checks_error)
            }
            TestEffect::Lose if is_unretried => return Rule::NoRetries,
            TestEffect::Lose => return Rule::NotIdempotent,
            TestEffect::Delay(_) | TestEffect::Hang => return Rule::Timeout,
            // The stale read was handled by a failover, which is what failed.
            TestEffect::Stale(_)
                if fatal.region != requests[0].region && fatal.faults.is_empty() =>
            {
                false
            }
            TestEffect::Stale(_) => return Rule::StaleRead,
            TestEffect::Fault(fault) => match &fault.0.effect {
                Some(Effect::ExpireMaterial(())) => is_unusable("KMSInvalidStateException"),
                Some(Effect::Stale(_)) => return Rule::StaleRead,
                _ => return Rule::ReplicationLag,
            },
            TestEffect::OtherClient { operation, .. }
                if operation == Operation::DisableKey.name() =>
            {
                is_unusable("DisabledException")
            }
            TestEffect::OtherClient { .. } => return Rule::Rotation,
        };
        let is_failing = |region: &RegionName| {
            requests
                .iter()
                .any(|it| it.region == *region && *it.end() != AttemptEnd::Succeeded)
        };
        let is_check = fatal.is_from_test_code() && !requests[0].is_from_test_code();
        let has_spare = !is_check
            && self
                .suite
                .spare_regions(fatal)
                .into_iter()
                .any(|it| !is_failing(it));
        match (gave_up, has_spare) {
            (true, true) => Rule::NoFailover,
            (true, false) => Rule::GivesUp,
            (false, _) => Rule::ErrorHandling,
        }
    }

    fn problem(
        &self,
        rule: Rule,
        blamed: usize,
        fatal: &TracedRequest,
        in_fixture: bool,
        error: String,
    ) -> Problem {
        let trigger = self.trigger_request(blamed);
        let frame = self.suite.frame(fatal);
        // Baselines have IDs of gRPC findings that do not depend on a place.
        let place_of = |it| place(self.suite.frame(it)).filter(|_| !it.is_grpc);
        let (file, function) = place_of(fatal).unwrap_or_default();
        let own_code = Some(fatal.end())
            .filter(|it| !it.is_injected())
            .and_then(AttemptEnd::code);
        let mut parts = match (rule, place_of(trigger)) {
            // One missing wait after a write breaks every reader.
            (Rule::StaleRead, Some((file, function))) => vec![file, function],
            (Rule::ReplicationLag | Rule::Rotation, Some((file, function))) => {
                vec![file, function, &trigger.operation]
            }
            (Rule::StaleRead | Rule::ReplicationLag | Rule::Rotation, None) => {
                vec![trigger.operation.as_str()]
            }
            // These are settings of a client, which many lines share.
            (Rule::NoRetries | Rule::Timeout, _) => vec![file],
            _ => vec![
                file,
                function,
                &fatal.operation,
                own_code.unwrap_or_default(),
            ],
        };
        parts.extend(in_fixture.then_some("fixture"));
        let is_warning = in_fixture || matches!(rule, Rule::GivesUp | Rule::KeyLeftOver);
        Problem {
            cause: Cause::new(rule, &parts),
            severity: if is_warning {
                Severity::Warning
            } else {
                Severity::Error
            },
            blamed,
            fatal: fatal.clone(),
            frame: frame.cloned(),
            error,
            is_direct: false,
            noticed: 0,
        }
    }
}

/// Whether a correct application is slower under a fault.
fn takes_time(fault: &TestFault) -> bool {
    !matches!(
        fault.effect,
        TestEffect::Lose | TestEffect::OtherClient { .. }
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use meridian_harness::trace::{TestOutcome, Trace};

    use super::*;
    use crate::fixture::trace;
    use crate::rules::outage;

    fn run(trace: Trace) -> Run {
        Run {
            trace,
            application: meridian_analysis::Application::default(),
            exit: None,
            output: String::new(),
            took: Duration::ZERO,
            no_calls_causes: Vec::new(),
            setup_warnings: Vec::new(),
            missing_keys: None,
        }
    }

    /// The rule, the severity and the line for test `a`, which fails in an outage at its first call.
    fn judge(calm: &str, faulty: &str, error: &str) -> (Rule, Severity, u32) {
        let (calm, mut faulty) = (run(trace(calm)), trace(faulty));
        let suite = Suite::of(&calm.trace);
        let requests: Vec<_> = calm.trace.requests.iter().collect();
        let faults = [suite.calls(&requests)[0].fault(outage("ServiceUnavailable", false))];
        faulty.triggers = vec![Some(0)];
        faulty.tests.get_mut("a").unwrap().outcome = Some(TestOutcome::Failed(TestFailure {
            message: error.lines().next().unwrap().into(),
            details: error.into(),
            ..TestFailure::default()
        }));
        let evidence = Evidence {
            suite: &suite,
            calm: &calm,
            run: &run(faulty),
            faults: &faults,
            offset: 0,
        };
        let Verdict::Problem(it) = evidence.verdict() else {
            panic!("no problem")
        };
        (it.cause.rule, it.severity, it.frame.unwrap().line)
    }

    #[test]
    fn giving_up_is_an_error_only_if_another_region_could_have_served_the_call() {
        let gives_up = |calm, faulty| judge(calm, faulty, "ServiceUnavailable");
        let single = gives_up("a us Encrypt app:1", "a us Encrypt app:1 refused");
        assert_eq!(single, (Rule::GivesUp, Severity::Warning, 1));
        let faulty = "a us Encrypt app:1 refused replicated";
        assert_eq!(
            gives_up("a us Encrypt app:1", faulty),
            (Rule::NoFailover, Severity::Error, 1)
        );
        let each_region = gives_up("a us Encrypt app:1; a eu Encrypt app:1", faulty);
        assert_eq!(each_region.0, Rule::GivesUp);
        let both_fail = "a us Encrypt app:1 refused replicated; a eu Encrypt app:2 refused; a us Encrypt app:1 refused replicated";
        assert_eq!(gives_up("a us Encrypt app:1", both_fail).0, Rule::GivesUp);
    }

    #[test]
    fn the_fatal_call_is_not_the_one_that_was_handled() {
        let (calm, faulty) = (
            "a us Encrypt app:1",
            "a us Encrypt app:1 refused; a eu Encrypt app:2 missing",
        );
        let chained = "NotFoundException\nrequest-1\nServiceUnavailable\nrequest-0";
        assert_eq!(
            judge(calm, faulty, chained),
            (Rule::ErrorHandling, Severity::Error, 2)
        );
        let swallowed = "a us Sign app:1 refused; a us Encrypt app:2 refused; a eu Encrypt app:2";
        assert_eq!(
            judge(calm, swallowed, "AssertionError"),
            (Rule::ErrorHandling, Severity::Error, 1)
        );
    }

    #[test]
    fn a_child_process_gives_up_also_if_later_subtests_pass() {
        let faulty = "a us Encrypt app:1 refused; a us Sign app:2";
        let (rule, ..) = judge("a us Encrypt app:1", faulty, "exit status 1");
        assert_eq!(rule, Rule::GivesUp);
    }

    #[test]
    fn a_wrapped_error_is_passed_on_and_a_crash_in_the_handler_is_not() {
        let rule = |error| judge("a us Encrypt app:1", "a us Encrypt app:1 refused", error).0;
        assert_eq!(
            rule("StoreError: try later\nServiceUnavailable"),
            Rule::GivesUp
        );
        assert_eq!(rule("cmd.Run: exit status 1"), Rule::GivesUp);
        assert_eq!(
            rule("a_test.go:7: context deadline exceeded"),
            Rule::GivesUp
        );
        assert_eq!(
            rule("AttributeError: message\nServiceUnavailable"),
            Rule::ErrorHandling
        );
    }
}
