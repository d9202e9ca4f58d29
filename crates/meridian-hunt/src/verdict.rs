//! Judges what one test did under the faults of a trial.

mod damage;
pub mod error_text;
mod failed_test;
mod harm;
mod id;
mod races;
mod rule;
mod streams;

use std::time::Duration;

use meridian_analysis::WaitSummary;
use meridian_harness::trace::{Category, Frame, TestOutcome, TracedRequest};
use meridian_scenario::planned_fault::SDK_ATTEMPTS;
use meridian_scenario::test_fault::Item;
use meridian_scenario::{Phase, Span, TestEffect, TestFault};

use crate::cause::{Cause, Rule};
use crate::finding::Severity;
use crate::kind::{Kind, OnFailure, Properties};
use crate::race::KnownRace;
use crate::rules::lag::hides_while_active;
use crate::runner::Run;
use crate::suite::Suite;
use failed_test::{FailedTest, last_unhandled};
pub use harm::missing_material;
use rule::Classification;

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
    /// Those from releases that knew no stack for its requests, or gave it another rule.
    pub earlier_ids: Vec<String>,
    pub severity: Severity,
    /// Only the name of the error's type makes it an error.
    pub rests_on_text: bool,
    /// The application gave up with an error that neither names nor wraps that of KMS.
    pub hides_cause: bool,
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
    pub race: Option<KnownRace>,
    /// How long the application waited before it gave up under the longest delay.
    pub waited: Option<Span>,
    /// The wait in which the test failed.
    pub wait: Option<WaitSummary>,
    /// The application left its work undone at the fatal request's error, and reported a success.
    pub stops_at_error: bool,
    /// It gave up at a line that calls several regions of the key, although only one was down.
    pub needs_every_region: bool,
    /// Set if skipped time may be the cause: how much longer the run would take in real time.
    pub real_time_needed: Option<Duration>,
}

/// One test in one run.
pub struct Evidence<'a> {
    pub suite: &'a Suite,
    pub fault_free: &'a Run,
    pub run: &'a Run,
    pub kind: Kind,
    pub is_rare: bool,
    /// The faults of the trial, and the index of the first among those of the run.
    pub faults: &'a [TestFault],
    pub offset: usize,
    /// The kind of each of those faults.
    pub fault_kinds: Vec<Kind>,
}

impl<'a> Evidence<'a> {
    /// The index of the request at which a fault of the trial began.
    pub fn trigger(&self, fault: usize) -> Option<usize> {
        *self.run.trace.triggers.get(self.offset + fault)?
    }

    /// The trigger and the index of each fault that has begun.
    fn began(&self) -> impl Iterator<Item = (usize, usize)> {
        (0..self.faults.len()).filter_map(|it| Some((self.trigger(it)?, it)))
    }

    fn properties(&self, fault: usize) -> &'static Properties {
        self.fault_kinds[fault].properties()
    }

    /// Those of the test, from the one at which the first fault began.
    pub fn requests(&self) -> Vec<&'a TracedRequest> {
        let first = self.began().min().map_or(usize::MAX, |it| it.0);
        let since = self.run.trace.requests.iter().skip(first);
        since
            .filter(|it| it.scope.test == self.faults[0].test)
            .collect()
    }

    pub fn verdict(&self) -> Verdict {
        let (requests, error) = (self.requests(), self.run.failure_of(&self.faults[0].test));
        let takes_time = self.fault_kinds.iter().any(|it| it.properties().takes_time);
        let test_failed = error.is_some();
        match (self.began().last(), error) {
            (None, _) => Verdict::NotReached { test_failed },
            (Some((_, last)), None) => self.verdict_without_failure(last, &requests),
            (_, Some(error)) if self.kind == Kind::Streams => {
                self.verdict_on_stream(&error, &requests)
            }
            (_, Some(error)) if error.timed_out && takes_time => Verdict::TestTimedOut,
            (_, Some(error)) => self.verdict_on_failure(&FailedTest::new(self, error, &requests)),
        }
    }

    fn verdict_on_failure(&self, test: &FailedTest<'_>) -> Verdict {
        let (fatal, blamed, first) = (test.fatal, test.blamed, test.requests[0]);
        let in_fixture = test.error.phase != Phase::Body
            || self.suite.is_in_fixture(first) && self.fault_kinds[blamed] != Kind::Deadlines;
        let Some(Classification {
            rule,
            severity,
            request,
            error,
        }) = self.classify(test, in_fixture)
        else {
            return Verdict::Survived;
        };
        let mut problem = Problem {
            severity,
            ..self.problem(rule, blamed, request, in_fixture, error)
        };
        if test.passes_error_on {
            problem.real_time_needed = None;
        }
        if request.index != fatal.index {
            return Verdict::Problem(Box::new(problem));
        }
        problem.rests_on_text = rule == Rule::ErrorHandling
            && fatal.end().is_refused()
            && error_text::blames_data(&test.error);
        problem.hides_cause =
            rule == Rule::GivesUp && !test.is_named && test.category == Some(Category::Error);
        let trigger = self.trigger_request(blamed);
        problem.released_id =
            self.released_id(self.released_rule(test, rule), trigger, fatal, in_fixture);
        if rule == Rule::GivesUp && self.faults[blamed].effect == TestEffect::Lose {
            problem
                .earlier_ids
                .extend(self.ids_as_no_retries(fatal, in_fixture));
        }
        problem.is_silent |= !test.is_named && test.category == Some(Category::Assertion);
        let polls_under_fault = test.requests.len() > 1 && !test.last().faults.is_empty();
        let retries_forever = test.was_stopped && (test.has_unhandled_error || polls_under_fault);
        let has_reported = rule == Rule::GivesUp && test.error.returned.is_some();
        problem.is_direct = (test.is_named || retries_forever || has_reported)
            && (!fatal.faults.is_empty() || !self.suite.expects_error_of(fatal));
        let between = self.run.trace.requests[..=fatal.index]
            .iter()
            .skip(trigger.index + 1);
        problem.noticed = between
            .filter(|it| it.region == fatal.region && self.notices(it, blamed))
            .count();
        Verdict::Problem(Box::new(problem))
    }

    /// `last` is the last fault that began.
    fn verdict_without_failure(&self, last: usize, requests: &[&TracedRequest]) -> Verdict {
        let (fault, trigger) = (&self.faults[last], self.trigger_request(last));
        let record = fault
            .test
            .as_ref()
            .and_then(|it| self.run.trace.tests.get(it));
        if record.is_some_and(|it| it.outcome == Some(TestOutcome::Skipped)) {
            return Verdict::TestSkipped;
        }
        let harm = self
            .began()
            .find_map(|it| self.unnoticed_harm(it.1, requests));
        let damage = self.silent_damage(last);
        // Of equal ones, the last counts.
        if let Some(problem) = damage.into_iter().chain(harm).max_by_key(|it| it.severity) {
            return Verdict::Problem(Box::new(problem));
        }
        let others = requests.iter().filter(|it| it.index != trigger.index);
        let mut later = others
            .filter(|it| it.shares_faults_with(trigger))
            .peekable();
        let is_unnoticed = later.peek().is_some() && !later.any(|it| self.notices(it, last));
        if self.properties(last).on_failure == OnFailure::Outage
            && trigger.client.is_sdk
            && !trigger.end().is_injected()
            && trigger.attempts.len() > SDK_ATTEMPTS
        {
            Verdict::Outlasted
        } else if hides_while_active(fault) && is_unnoticed {
            Verdict::Unnoticed
        } else {
            Verdict::Survived
        }
    }

    /// Whether the application neither repeated the request at which the first fault began, nor sent
    /// it elsewhere.
    pub fn swallows_error(&self) -> bool {
        last_unhandled(&self.requests(), self.suite)
            .is_some_and(|it| it.end().is_injected() || it.end().code().is_none())
    }

    /// The problem that the error of the trial's only fault has also reached another test.
    pub fn cached_error(&self, error: String) -> Problem {
        Problem {
            real_time_needed: None,
            ..self.problem(Rule::CachedError, 0, self.trigger_request(0), false, error)
        }
    }

    /// The last fault of the trial that a request could notice.
    fn fault_of(&self, request: &TracedRequest) -> Option<usize> {
        (0..self.faults.len()).rfind(|it| self.notices(request, *it))
    }

    fn notices(&self, request: &TracedRequest, fault: usize) -> bool {
        request.faults.contains(&(self.offset + fault))
    }

    fn trigger_request(&self, fault: usize) -> &'a TracedRequest {
        &self.run.trace.requests[self.trigger(fault).unwrap_or_default()]
    }

    fn problem(
        &self,
        rule: Rule,
        blamed: usize,
        fatal: &TracedRequest,
        in_fixture: bool,
        error: String,
    ) -> Problem {
        let trigger = self.request_for_id(blamed);
        let frame = self.suite.frame(fatal);
        let action = match self.faults[blamed].effect {
            TestEffect::Operator(action) if rule != Rule::Rotation => Some(id::action_name(action)),
            // One line can import into the primary and a replica, and each needs its own wait.
            TestEffect::Hold(_) => Some("hold"),
            _ => None,
        };
        let is_chosen = rule == Rule::NoFailover && self.suite.chooses_regions(&fatal.scope.test);
        let qualifiers = [
            is_chosen.then_some("chosen region"),
            in_fixture.then_some("fixture"),
            self.is_rare.then_some("rare"),
            action,
        ];
        let qualifiers: Vec<_> = qualifiers.into_iter().flatten().collect();
        let skipped = Duration::from_millis(self.run.time.skipped_ms);
        Problem {
            cause: id::cause(rule, trigger, fatal, &qualifiers),
            released_id: self.released_id(rule, trigger, fatal, in_fixture),
            is_silent: matches!(rule, Rule::Damage | Rule::MissingMaterial),
            earlier_ids: self.stackless_ids(rule, [trigger, fatal], &qualifiers),
            rests_on_text: false,
            hides_cause: false,
            damage: None,
            severity: self.default_severity(rule, fatal, in_fixture),
            stops_at_error: false,
            needs_every_region: rule == Rule::GivesUp
                && self.faults.len() == 1
                && self.suite.calls_other_regions(fatal),
            real_time_needed: Some(skipped).filter(|it| !it.is_zero()),
            blamed,
            fatal: fatal.clone(),
            frame: frame.cloned(),
            error,
            is_direct: false,
            noticed: 0,
            race: self.race_of(blamed, fatal),
            waited: self.waited(blamed),
            wait: self
                .unanswered_wait()
                .filter(|_| !self.run.has_passed(&fatal.scope.test))
                .cloned(),
        }
    }
}

#[cfg(test)]
mod cases;

#[cfg(test)]
mod tests {
    use meridian_harness::trace::TestFailure;

    use super::*;
    use crate::fixture::{run, trace};
    use crate::rules::network::outage;

    /// The rule, the severity and the line for test `a`, which fails in an outage at its first call.
    fn judge(fault_free: &str, faulty: &str, error: &str) -> (Rule, Severity, u32) {
        let (fault_free, mut faulty) = (run(trace(fault_free)), trace(faulty));
        let suite = Suite::of(&fault_free.trace);
        let requests: Vec<_> = fault_free.trace.requests.iter().collect();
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
            fault_free: &fault_free,
            run: &run(faulty),
            kind: Kind::RegionsDown,
            is_rare: false,
            faults: &faults,
            offset: 0,
            fault_kinds: vec![Kind::RegionsDown],
        };
        let Verdict::Problem(it) = evidence.verdict() else {
            panic!("no problem")
        };
        (it.cause.rule, it.severity, it.frame.unwrap().line)
    }

    #[test]
    fn giving_up_is_an_error_only_if_another_region_could_have_served_the_call() {
        let gives_up = |fault_free, faulty| judge(fault_free, faulty, "ServiceUnavailable");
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
        let (fault_free, faulty) = (
            "a us Encrypt app:1",
            "a us Encrypt app:1 refused; a eu Encrypt app:2 missing",
        );
        let chained = "NotFoundException\nrequest-1\nServiceUnavailable\nrequest-0";
        assert_eq!(
            judge(fault_free, faulty, chained),
            (Rule::ErrorHandling, Severity::Error, 2)
        );
        let swallowed = "a us Sign app:1 refused; a us Encrypt app:2 refused; a eu Encrypt app:2";
        assert_eq!(
            judge(fault_free, swallowed, "AssertionError"),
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
