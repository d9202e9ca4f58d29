//! Decides what a failed test says about its application.

use meridian_chaos::Effect;
use meridian_harness::trace::{AttemptEnd, Category, Returned, TestFailure, TracedRequest};
use meridian_kms::{Operation, RegionName};
use meridian_scenario::TestEffect;
use meridian_scenario::planned_fault::SDK_ATTEMPTS;
use meridian_scenario::test_fault::OperatorAction;

use super::{Evidence, outlasts_retries};
use crate::cause::Rule;
use crate::fatal_request::{category, is_crash};
use crate::kind::Kind;
use crate::rules::THROTTLED;
use crate::rules::contract::is_next_key;
use crate::suite::is_write;

/// Parts of the names of error types that blame the data or the key.
const DEFINITE_ERRORS: [&str; 8] = [
    "NotFound", "NoSuch", "NotExist", "Missing", "Invalid", "Corrupt", "Tamper", "Forge",
];

/// An application that sends this many more requests than without the fault has polled in vain.
const POLLS_IN_VAIN: usize = 8;

impl Evidence<'_> {
    /// The rule that the type of the fault and the test's error suggest. Released IDs depend on it, so
    /// a change belongs in [`Evidence::refine`].
    pub(super) fn rule(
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
            TestEffect::Refuse { .. } if self.kind == Kind::UnreadableKeys => {
                return Rule::UnreadableKey;
            }
            TestEffect::Refuse { .. } if self.kind == Kind::RareStaleness => {
                return Rule::StaleRead;
            }
            TestEffect::Hold(_) => return Rule::ReplicationLag,
            TestEffect::ShortPages => return Rule::Pagination,
            TestEffect::Quota => return Rule::Throttling,
            TestEffect::Expire | TestEffect::Operator(OperatorAction::AwaitExpiry) => {
                return Rule::Expiry;
            }
            TestEffect::Operator(_) if self.kind == Kind::Rotations => return Rule::Rotation,
            TestEffect::Operator(_) => return Rule::OperatorChange,
            TestEffect::Refuse { attempts, .. } if *attempts < SDK_ATTEMPTS => {
                return if is_unretried {
                    Rule::NoRetries
                } else {
                    Rule::ErrorHandling
                };
            }
            TestEffect::Refuse { .. }
            | TestEffect::Outage { .. }
            | TestEffect::Disconnect
            | TestEffect::Silence => {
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
        match gave_up {
            true => self.rule_for_giving_up(fatal, requests),
            false => Rule::ErrorHandling,
        }
    }

    fn rule_for_giving_up(&self, fatal: &TracedRequest, requests: &[&TracedRequest]) -> Rule {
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
        if has_spare {
            Rule::NoFailover
        } else {
            Rule::GivesUp
        }
    }

    /// Corrects that rule by what the application did. Nothing if it did the right thing, and its
    /// test merely expects more.
    pub(super) fn refine(
        &self,
        (rule, blamed): (Rule, usize),
        fatal: &TracedRequest,
        is_named: bool,
        failure: &TestFailure,
        requests: &[&TracedRequest],
    ) -> Option<Rule> {
        let fault = &self.faults[blamed];
        let is_stopped = self.run.was_stopped_in(&fault.test);
        let is_broken = category(failure) == Some(Category::Crash) || is_stopped;
        Some(match rule {
            Rule::ErrorHandling | Rule::GivesUp | Rule::NoFailover if outlasts_retries(fault) => {
                match (is_broken, fatal.end()) {
                    (false, AttemptEnd::Refused(_)) => self
                        .wrong_reaction(fatal, is_named, failure, requests)
                        .unwrap_or_else(|| self.rule_for_giving_up(fatal, requests)),
                    (true, _) if is_stopped && awaits_outcome(requests) => Rule::Undecided,
                    _ => Rule::ErrorHandling,
                }
            }
            Rule::OperatorChange if is_stopped && blocks_import(&fault.effect, fatal) => {
                Rule::Undecided
            }
            // These never end, so a retry with a long timeout can only give up.
            Rule::ErrorHandling
                if is_stopped
                    && matches!(self.kind, Kind::ExpiredMaterial | Kind::DisabledKeys)
                    && fatal.is_like(requests[0]) =>
            {
                self.rule_for_giving_up(fatal, requests)
            }
            _ if is_broken => rule,
            Rule::UnreadableKey
                if !is_named && requests.iter().any(|it| is_next_key(requests[0], it)) =>
            {
                return None;
            }
            Rule::OperatorChange if !self.is_stopped_by_change(&fault.effect, fatal, is_named) => {
                Rule::Undecided
            }
            // Its caller may be the one who has to start again.
            Rule::Expiry
                if fatal
                    .end()
                    .code()
                    .is_some_and(|it| is_named && !failure.message.contains(it)) =>
            {
                Rule::Undecided
            }
            _ => rule,
        })
    }

    /// Nothing if the application has reported a refused request as a failure, by an exception or by
    /// its return value.
    fn wrong_reaction(
        &self,
        fatal: &TracedRequest,
        is_named: bool,
        failure: &TestFailure,
        requests: &[&TracedRequest],
    ) -> Option<Rule> {
        let error_type = failure
            .message
            .split(':')
            .next()
            .filter(|it| !it.contains(' '));
        let blames_data =
            error_type.is_some_and(|name| DEFINITE_ERRORS.iter().any(|it| name.contains(it)));
        let is_question = self.suite.has_errors_on_path(fatal)
            || matches!(
                fatal.kms_operation(),
                Some(Operation::Verify | Operation::VerifyMac | Operation::Decrypt)
            );
        let has_gone_on = requests.last().is_some_and(|it| !it.end().is_injected());
        match (failure.returned, category(failure)) {
            (Some(Returned::Failure), _) => None,
            _ if blames_data => Some(Rule::ErrorHandling),
            (Some(Returned::Raised), _) => None,
            _ if is_named => None,
            (Some(Returned::Nothing | Returned::Plain), _) => Some(Rule::ErrorHandling),
            (Some(Returned::False), _) if is_question => Some(Rule::ErrorHandling),
            (Some(Returned::False | Returned::Other), _) => Some(Rule::Undecided),
            (None, Some(Category::Assertion)) if self.suite.expects_any_error_at(fatal) => {
                Some(Rule::Undecided)
            }
            (None, Some(Category::Assertion)) => Some(Rule::ErrorHandling),
            (None, Some(_)) if !has_gone_on => None,
            (None, _) => Some(Rule::Undecided),
        }
    }

    /// Whether KMS has rejected the application after an operator's change, or it has waited for
    /// what cannot happen. Any other failure may be a test that asserts the old state.
    fn is_stopped_by_change(
        &self,
        effect: &TestEffect,
        fatal: &TracedRequest,
        is_named: bool,
    ) -> bool {
        let [calm, faulty] = [self.calm, self.run].map(|run| {
            run.trace
                .requests
                .iter()
                .filter(|it| it.scope == fatal.scope)
                .count()
        });
        let is_rejected = fatal.end().code().is_some() && !self.suite.expects_error_of(fatal);
        let is_unavoidable = is_named && blocks_import(effect, fatal);
        let is_check = fatal.is_from_test_code() && !self.trigger_request(0).is_from_test_code();
        let has_given_up = self
            .run
            .failure_of(&fatal.scope.test)
            .is_some_and(|it| category(&it) != Some(Category::Assertion));
        !is_unavoidable
            && !is_check
            && (is_rejected || (has_given_up && faulty >= calm + POLLS_IN_VAIN))
    }
}

/// Nobody can import new material until the pending one is rotated or deleted.
fn blocks_import(effect: &TestEffect, fatal: &TracedRequest) -> bool {
    *effect == TestEffect::Operator(OperatorAction::LeavePending)
        && fatal.kms_operation() == Some(Operation::ImportKeyMaterial)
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
