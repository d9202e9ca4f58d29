//! Compares what a test has left in KMS with what it leaves without faults.

use std::cmp::{Ordering, Reverse};

use meridian_harness::trace::balance::{Balance, words};
use meridian_harness::trace::{AttemptEnd, Returned, Trace, TracedRequest};
use meridian_kms::Operation;
use meridian_scenario::test_fault::Item;

use super::failed_test::last_unhandled;
use super::{Damage, Evidence, Problem};
use crate::cause::Rule;
use crate::finding::Severity;

const ADDED: bool = true;
const REMOVED: bool = false;

/// How bad it is if a change happens more often than without the fault. Less often is an error.
fn excess(change: (Item, bool)) -> Option<Severity> {
    match change {
        (Item::Grants | Item::DisabledKeys, ADDED) | (_, REMOVED) => Some(Severity::Error),
        (Item::Keys | Item::Rotations, ADDED) => Some(Severity::Warning),
        (item, ADDED) => item.is_harmful().then_some(Severity::Error),
    }
}

impl Evidence<'_> {
    /// For a test that passes.
    pub(super) fn silent_damage(&self, fault: usize) -> Option<Problem> {
        let trigger = self.request_for_id(fault);
        let test = trigger.scope.test.as_deref();
        let returned = test.and_then(|it| self.run.trace.tests.get(it)?.returned);
        if self.properties(fault).changes_state
            || self.suite.is_in_fixture(trigger)
            || matches!(
                returned,
                Some(Returned::Raised | Returned::Failure | Returned::False)
            )
        {
            return None;
        }
        let [expected, actual] =
            [self.fault_free, self.run].map(|it| Balance::of_test(&it.trace, test));
        let changes = expected.0.keys().chain(actual.0.keys());
        let differences = changes.filter_map(|&change| {
            let damage = Damage {
                change,
                expected: expected.count(change),
                actual: actual.count(change),
            };
            let severity = match damage.actual.cmp(&damage.expected) {
                Ordering::Less if change.0.is_harmful() && change.1 == ADDED => return None,
                Ordering::Less => Severity::Error,
                Ordering::Equal => return None,
                Ordering::Greater => excess(change)?,
            };
            Some((severity, damage))
        });
        // A missing key explains its missing policy and tags.
        let is_missing_key =
            |it: &Damage| it.change == (Item::Keys, ADDED) && it.actual < it.expected;
        let (severity, damage) =
            differences.min_by_key(|it| (Reverse(it.0), !is_missing_key(&it.1), it.1.change))?;
        let error = format!(
            "the test passes, but {}: {} instead of {}",
            words(damage.change),
            damage.actual,
            damage.expected
        );
        let rule = if damage.change == (Item::Keys, ADDED) && severity == Severity::Warning {
            Rule::KeyLeftOver
        } else {
            Rule::Damage
        };
        let problem = self.problem(rule, fault, trigger, false, error);
        let requests = self.requests();
        let failed = last_unhandled(&requests, self.suite);
        let stale_read = requests.iter().copied().find(|it| it.missed.is_some());
        let is_printed = |code: &str| test.is_none() && self.run.output.contains(code);
        let fatal = failed.or(stale_read).unwrap_or(trigger);
        Some(Problem {
            severity: severity.min(problem.severity),
            fatal: fatal.clone(),
            frame: self.suite.frame(fatal).cloned(),
            race: self.race_of(fault, fatal),
            stops_at_error: failed.is_some_and(|it| self.stops_after(it)),
            is_silent: problem.is_silent
                && !failed
                    .and_then(|it| it.end().code())
                    .is_some_and(is_printed),
            damage: Some(damage),
            ..problem
        })
    }

    /// Whether the request that usually follows a failed one was never sent.
    fn stops_after(&self, failed: &TracedRequest) -> bool {
        let is_same_line = |one: &TracedRequest, other: &TracedRequest| {
            (&one.stack, &one.operation) == (&other.stack, &other.operation)
        };
        let mut usual =
            same_call(&self.fault_free.trace, failed).skip_while(|it| !is_same_line(it, failed));
        let mut later = same_call(&self.run.trace, failed).filter(|it| it.index > failed.index);
        let next = usual.find(|it| !is_same_line(it, failed));
        !later.any(|it| is_same_line(it, failed) || next.is_some_and(|next| is_same_line(it, next)))
    }

    /// For an application that has given up. Work that is not done is no damage, but a temporary
    /// grant that stays is, and so is something that it has removed and not put back.
    pub(super) fn unfinished_change(&self, fatal: &TracedRequest) -> Option<String> {
        let [expected, actual] =
            [self.fault_free, self.run].map(|it| Balance::of(same_call(&it.trace, fatal)));
        let tried_to_revoke = same_call(&self.run.trace, fatal).any(|it| {
            matches!(
                it.kms_operation(),
                Some(Operation::RevokeGrant | Operation::RetireGrant)
            ) && *it.end() != AttemptEnd::Succeeded
        });
        let net_loss = |it: &Balance, item| {
            it.count((item, REMOVED))
                .saturating_sub(it.count((item, ADDED)))
        };
        let lost = [Item::Aliases, Item::KeyMaterials, Item::Keys].into_iter();
        let mut lost = lost.filter(|it| net_loss(&actual, *it) > net_loss(&expected, *it));
        let grants = (Item::Grants, ADDED);
        let change = match actual.count(grants) > expected.count(grants) && !tried_to_revoke {
            true => grants,
            false => (lost.next()?, REMOVED),
        };
        Some(format!("it gives up and leaves {}", words(change)))
    }
}

fn same_call<'t>(
    trace: &'t Trace,
    request: &'t TracedRequest,
) -> impl Iterator<Item = &'t TracedRequest> {
    trace
        .requests
        .iter()
        .filter(|it| !it.is_from_test_code() && it.may_share_call_with(request))
}
