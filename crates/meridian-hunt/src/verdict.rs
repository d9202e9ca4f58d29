//! Judges what one test did under the faults of a trial.

mod damage;
mod harm;
mod id;
mod rule;

use meridian_harness::trace::{Category, Frame, TestOutcome, TracedRequest};
use meridian_scenario::planned_fault::SDK_ATTEMPTS;
use meridian_scenario::test_fault::Item;
use meridian_scenario::{Phase, TestEffect, TestFault};

use crate::cause::{Cause, Rule};
use crate::fatal_request::{category, last_unhandled, named_in_error, summary};
use crate::finding::Severity;
use crate::kind::Kind;
use crate::rules::lag::hides_while_active;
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
    TestSkipped,
    /// The SDK retried for longer than the fault lasted.
    Outlasted,
    /// The fault had ended before the application's next request.
    Unnoticed,
    Problem(Box<Problem>),
}

/// How often a test added (`true`) or removed a type of item, without the fault and with it.
#[derive(Clone, Copy)]
pub struct Damage {
    pub change: (Item, bool),
    pub expected: usize,
    pub actual: usize,
}

#[derive(Clone)]
pub struct Problem {
    pub cause: Cause,
    pub released_id: Option<String>,
    pub severity: Severity,
    /// The application gave no sign of it.
    pub is_silent: bool,
    pub damage: Option<Damage>,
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
    pub kind: Kind,
    pub is_rare: bool,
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
            let faults: Vec<_> = began.map(|it| it.1).collect();
            return self.verdict_without_failure(&faults, &requests);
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
        let Some(mut refined) =
            self.refine((rule, blamed), fatal, named.is_some(), &failure, &requests)
        else {
            return Verdict::Survived;
        };
        let mut error = summary(&failure);
        if matches!(refined, Rule::GivesUp | Rule::NoFailover)
            && let Some(left) = self.unfinished_change(fatal)
        {
            (refined, error) = (Rule::Damage, format!("{left}: {error}"));
        }
        let in_fixture = failure.phase != Phase::Body
            || (self.suite.is_in_fixture(requests[0]) && rule != Rule::Expiry);
        let mut problem = self.problem(refined, blamed, fatal, in_fixture, error);
        problem.released_id = self.released_id(rule, blamed, fatal, in_fixture);
        problem.is_silent |= named.is_none() && category(&failure) == Some(Category::Assertion);
        let polls_under_fault = requests
            .last()
            .is_some_and(|it| !it.faults.is_empty() && !std::ptr::eq(*it, requests[0]));
        let retries_forever = (unhandled.is_some() || polls_under_fault)
            && self.run.was_stopped_in(&self.faults[0].test);
        let has_reported = refined == Rule::GivesUp && failure.returned.is_some();
        problem.is_direct = (named.is_some() || retries_forever || has_reported)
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

    /// `began` are the faults that did, and `requests` those of the test since the first one.
    fn verdict_without_failure(&self, began: &[usize], requests: &[&TracedRequest]) -> Verdict {
        let record = self.faults[0]
            .test
            .as_ref()
            .and_then(|it| self.run.trace.tests.get(it));
        if record.is_some_and(|it| it.outcome == Some(TestOutcome::Skipped)) {
            return Verdict::TestSkipped;
        }
        let last = began[began.len() - 1];
        let harm = began
            .iter()
            .find_map(|it| self.unnoticed_harm(*it, requests));
        let damage = self.silent_damage(last);
        // Of equal ones, the last counts.
        if let Some(problem) = damage.into_iter().chain(harm).max_by_key(|it| it.severity) {
            return Verdict::Problem(Box::new(problem));
        }
        let (fault, trigger) = (&self.faults[last], self.trigger_request(last));
        let mut later = requests
            .iter()
            .filter(|it| !std::ptr::eq(**it, trigger) && it.shares_faults_with(trigger))
            .peekable();
        if outlasts_retries(fault)
            && trigger.client.is_sdk
            && !trigger.end().is_injected()
            && trigger.attempts.len() > SDK_ATTEMPTS
        {
            Verdict::Outlasted
        } else if hides_while_active(fault)
            && later.peek().is_some()
            && !later.any(|it| it.faults.contains(&(self.offset + last)))
        {
            Verdict::Unnoticed
        } else {
            Verdict::Survived
        }
    }

    /// Whether the application neither repeated the request at which the first fault began, nor sent
    /// it elsewhere.
    pub fn swallows_error(&self) -> bool {
        let since = &self.run.trace.requests[self.trigger(0).unwrap_or_default()..];
        let requests: Vec<_> = since
            .iter()
            .filter(|it| it.scope.test == self.faults[0].test)
            .collect();
        last_unhandled(&requests, self.suite)
            .is_some_and(|it| it.end().is_injected() || it.end().code().is_none())
    }

    /// The problem that the error of the trial's only fault has also reached another test.
    pub fn cached_error(&self, error: String) -> Problem {
        self.problem(Rule::CachedError, 0, self.trigger_request(0), false, error)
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

    fn released_id(
        &self,
        rule: Rule,
        blamed: usize,
        fatal: &TracedRequest,
        in_fixture: bool,
    ) -> Option<String> {
        let id = id::released_id(
            rule,
            self.trigger_request(blamed),
            fatal,
            in_fixture,
            self.suite,
        );
        id.filter(|_| !self.is_rare)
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
        let action = match self.faults[blamed].effect {
            TestEffect::Operator(action) if rule != Rule::Rotation => Some(format!("{action:?}")),
            // One line can import into the primary and a replica, and each needs its own wait.
            TestEffect::Hold(_) => Some("hold".to_owned()),
            _ => None,
        };
        let is_chosen = rule == Rule::NoFailover && self.suite.chooses_regions(&fatal.scope.test);
        let qualifiers = [
            is_chosen.then_some("chosen region"),
            in_fixture.then_some("fixture"),
            self.is_rare.then_some("rare"),
            action.as_deref(),
        ];
        let qualifiers: Vec<_> = qualifiers.into_iter().flatten().collect();
        let is_warning = in_fixture
            || is_chosen
            || self.is_rare
            || matches!(
                rule,
                Rule::GivesUp | Rule::KeyLeftOver | Rule::SlowFailover | Rule::Undecided
            );
        Problem {
            cause: id::cause(rule, trigger, fatal, &qualifiers),
            released_id: self.released_id(rule, blamed, fatal, in_fixture),
            is_silent: matches!(rule, Rule::Damage | Rule::MissingMaterial),
            damage: None,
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

/// Whether a fault fails a request until its client gives up.
pub fn outlasts_retries(fault: &TestFault) -> bool {
    match fault.effect {
        TestEffect::Refuse { attempts, .. } => attempts >= SDK_ATTEMPTS,
        TestEffect::Outage { .. } | TestEffect::Disconnect | TestEffect::Silence => true,
        _ => false,
    }
}

/// Whether a correct application is slower under a fault.
fn takes_time(fault: &TestFault) -> bool {
    !matches!(
        fault.effect,
        TestEffect::Lose
            | TestEffect::OtherClient { .. }
            | TestEffect::Operator(_)
            | TestEffect::ShortPages
            | TestEffect::Expire
    )
}

#[cfg(test)]
mod tests {
    use meridian_harness::trace::TestFailure;

    use super::*;
    use crate::fixture::{run, trace};
    use crate::rules::network::outage;

    /// The rule, the severity and the line for test `a`, which fails in an outage at its first call.
    fn judge(calm: &str, faulty: &str, error: &str) -> (Rule, Severity, u32) {
        let (calm, mut faulty) = (run(trace(calm)), trace(faulty));
        let suite = Suite::of(&calm.trace);
        let requests: Vec<_> = calm.trace.requests.iter().collect();
        let faults = [outage(
            "ServiceUnavailable",
            false,
            &suite.calls(&requests)[0],
        )];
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
            kind: Kind::RegionsDown,
            is_rare: false,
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
