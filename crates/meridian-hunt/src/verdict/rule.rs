//! Decides what a failed test says about its application.

use meridian_harness::trace::{AttemptEnd, Category, Returned, TracedRequest};
use meridian_kms::{Operation, RegionName};
use meridian_scenario::TestEffect;
use meridian_scenario::test_fault::OperatorAction;

use super::Evidence;
use super::error_text::{blames_data, summary, wraps};
use super::failed_test::FailedTest;
use crate::cause::Rule;
use crate::finding::Severity;
use crate::kind::Kind;
use crate::kind::OnFailure::{AfterRetry, Is, Outage, Unusable};
use crate::rules::THROTTLED;
use crate::rules::contract::is_next_key;
use crate::suite::{is_use, is_write};

/// An application that sends this many more requests than without the fault has polled in vain.
const POLLS_IN_VAIN: usize = 8;

pub(super) struct Classification<'a> {
    pub rule: Rule,
    pub severity: Severity,
    /// The request to blame.
    pub request: &'a TracedRequest,
    pub error: String,
}

impl Evidence<'_> {
    /// Nothing if the application did the right thing, and its test merely expects more.
    pub(super) fn classify<'t>(
        &'t self,
        test: &FailedTest<'t>,
        in_fixture: bool,
    ) -> Option<Classification<'t>> {
        let (reaction, error) = (self.rule(test)?, summary(&test.error));
        let is_outage = matches!(
            self.properties(test.blamed).on_failure,
            Outage | Unusable(_)
        );
        let (rule, request, error) = if matches!(reaction, Rule::GivesUp | Rule::NoFailover)
            && let Some(left) = self.unfinished_change(test.fatal)
        {
            (Rule::Damage, test.fatal, format!("{left}: {error}"))
        } else if is_outage
            && reaction.is_warning()
            && let Some(fallback) = self.rejected_fallback(test.fatal)
        {
            (Rule::ErrorHandling, fallback, error)
        } else {
            (reaction, test.fatal, error)
        };
        let observed = self.observed_severity(test, rule).filter(|_| !in_fixture);
        let severity = observed.unwrap_or_else(|| self.default_severity(rule, request, in_fixture));
        Some(Classification {
            rule,
            severity,
            request,
            error,
        })
    }

    pub(super) fn default_severity(
        &self,
        rule: Rule,
        request: &TracedRequest,
        in_fixture: bool,
    ) -> Severity {
        let is_chosen = rule == Rule::NoFailover && self.suite.chooses_regions(&request.scope.test);
        match in_fixture
            || is_chosen
            || self.is_rare
            || rule.is_warning()
            || self.kind == Kind::Streams
        {
            true => Severity::Warning,
            false => Severity::Error,
        }
    }

    fn rule(&self, test: &FailedTest<'_>) -> Option<Rule> {
        let (fatal, first) = (test.fatal, test.requests[0]);
        let effect = &self.faults[test.blamed].effect;
        let is_broken = test.category == Some(Category::Crash) || test.was_stopped;
        let is_unretried = fatal.end().is_injected() && fatal.attempts.len() == 1;
        let has_new_key = *effect == TestEffect::Lose && fatal.operation == "CreateKey";
        let has_failed_over = fatal.region != first.region && fatal.faults.is_empty();
        let goes_on = || test.requests.iter().any(|it| is_next_key(first, it));
        // Nobody can import new material until the pending one is rotated or deleted.
        let is_blocked = *effect == TestEffect::Operator(OperatorAction::LeavePending)
            && fatal.kms_operation() == Some(Operation::ImportKeyMaterial);
        Some(match self.properties(test.blamed).on_failure {
            Outage if test.was_stopped && awaits_outcome(test.requests) => Rule::Undecided,
            Outage if !is_broken && fatal.end().is_refused() => self.reaction_to_refusal(test),
            Unusable(code) if self.passes_on(test, code) => self.giving_up(test),
            // It never ends, so a retry with a long timeout can only give up.
            Unusable(_) if test.was_stopped && fatal.is_like(first) => self.giving_up(test),
            Outage | Unusable(_) => Rule::ErrorHandling,
            // A retry would create a second key.
            AfterRetry(_) if test.passes_error_on && is_unretried && has_new_key => Rule::GivesUp,
            AfterRetry(_) if test.passes_error_on && is_unretried => Rule::NoRetries,
            Is(_) if has_failed_over && effect.is_stale() => Rule::ErrorHandling,
            Is(_) if is_blocked && (test.was_stopped || test.is_named && !is_broken) => {
                Rule::Undecided
            }
            // The test may rightly expect a cache hit, or that nothing has expired.
            Is(Rule::StaleCache) => return None,
            Is(rule) if is_broken => rule,
            Is(Rule::UnreadableKey) if !test.is_named && goes_on() => return None,
            Is(Rule::OperatorChange) if !self.is_stopped_by_change(test) => Rule::Undecided,
            // Its caller may be the one who has to start again.
            Is(Rule::Expiry) if test.is_named && wraps(&test.error, fatal) => Rule::Undecided,
            Is(rule) | AfterRetry(rule) => rule,
        })
    }

    /// The request that a healthy region rejected when the application failed over after `failed`.
    pub(super) fn rejected_fallback(&self, failed: &TracedRequest) -> Option<&TracedRequest> {
        let mut requests = self.requests().into_iter();
        let last =
            requests.rfind(|it| it.region != failed.region && it.may_share_call_with(failed));
        last.filter(|it| it.faults.is_empty() && self.is_rejected(it))
    }

    /// Where what KMS saw decides, and not the rule or the fault.
    fn observed_severity(&self, test: &FailedTest<'_>, rule: Rule) -> Option<Severity> {
        let trigger = self.trigger_request(test.blamed);
        match self.faults[test.blamed].effect {
            TestEffect::Operator(OperatorAction::MovePrimary) if rule == Rule::OperatorChange => {
                let is_at_old_primary = trigger.key_facts.as_ref()?.primary == test.fatal.region;
                (is_at_old_primary && self.is_rejected(test.fatal)).then_some(Severity::Error)
            }
            TestEffect::Hide(_) | TestEffect::Stale(_)
                if test.category == Some(Category::Assertion) =>
            {
                let mut since = test
                    .requests
                    .iter()
                    .filter(|it| it.index >= test.fatal.index);
                let is_acted_on = since
                    .any(|it| it.may_share_call_with(test.fatal) && (is_write(it) || is_use(it)));
                let is_read_back = trigger.may_share_call_with(test.fatal);
                (!is_acted_on && !is_read_back && !test.has_unhandled_error)
                    .then_some(Severity::Warning)
            }
            _ => None,
        }
    }

    pub(super) fn passes_on(&self, test: &FailedTest<'_>, code: &str) -> bool {
        test.passes_error_on
            && test.fatal.end().code() == Some(code)
            && self.fault_of(test.fatal).is_some()
    }

    pub(super) fn giving_up(&self, test: &FailedTest<'_>) -> Rule {
        let is_unavailable = |region: &RegionName| {
            let mut sent = test.requests.iter().filter(|it| it.region == *region);
            sent.any(|it| *it.end() != AttemptEnd::Succeeded)
        };
        let spares = self.suite.spare_regions(test.fatal);
        match test.is_check() || spares.into_iter().all(is_unavailable) {
            true => Rule::GivesUp,
            false => Rule::NoFailover,
        }
    }

    /// The application has to report the failure, by an exception or by its return value.
    fn reaction_to_refusal(&self, test: &FailedTest<'_>) -> Rule {
        use Operation::{Decrypt, Verify, VerifyMac};
        let is_question = self.suite.has_errors_on_path(test.fatal)
            || matches!(
                test.fatal.kms_operation(),
                Some(Verify | VerifyMac | Decrypt)
            );
        let expects_error = self.suite.expects_any_error_at(test.fatal);
        match (test.error.returned, test.category) {
            (Some(Returned::Failure), _) => self.giving_up(test),
            _ if blames_data(&test.error) => Rule::ErrorHandling,
            (Some(Returned::Raised), _) => self.giving_up(test),
            _ if test.is_named => self.giving_up(test),
            (Some(Returned::Nothing | Returned::Plain), _) => Rule::ErrorHandling,
            (Some(Returned::False), _) if is_question => Rule::ErrorHandling,
            (None, Some(Category::Assertion)) if expects_error => Rule::Undecided,
            (None, Some(Category::Assertion)) => Rule::ErrorHandling,
            (None, Some(_)) if test.last().end().is_injected() => self.giving_up(test),
            _ => Rule::Undecided,
        }
    }

    /// Whether KMS has rejected the application after an operator's change, or it has waited for
    /// what cannot happen. Any other failure may be a test that asserts the old state.
    fn is_stopped_by_change(&self, test: &FailedTest<'_>) -> bool {
        let in_scope = |it: &&TracedRequest| it.scope == test.fatal.scope;
        let [usual, actual] =
            [self.fault_free, self.run].map(|it| it.trace.requests.iter().filter(in_scope).count());
        let has_given_up = test.category != Some(Category::Assertion);
        !test.is_check()
            && (self.is_rejected(test.fatal) || has_given_up && actual >= usual + POLLS_IN_VAIN)
    }

    /// Whether KMS itself has failed a request in a way that it does not without faults.
    fn is_rejected(&self, request: &TracedRequest) -> bool {
        matches!(request.end(), AttemptEnd::Failed(_)) && !self.suite.expects_error_of(request)
    }
}

/// Whether the application polls for the effect of a write whose outcome it cannot know. AWS
/// advises waiting for minutes, which is longer than a hunt waits.
fn awaits_outcome(requests: &[&TracedRequest]) -> bool {
    let last_write = requests.iter().rposition(|it| is_write(it));
    last_write.is_some_and(|index| {
        let (write, reads) = (requests[index], &requests[index + 1..]);
        matches!(write.end(), AttemptEnd::Refused(code) if code != THROTTLED)
            && reads
                .last()
                .is_some_and(|it| it.may_share_call_with(write) && !it.is_from_test_code())
    })
}
