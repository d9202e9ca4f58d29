//! The ID of a problem, and the coarser one that release 490d2475 gave it.

use meridian_harness::trace::{AttemptEnd, TracedRequest};
use meridian_scenario::test_fault::OperatorAction;

use super::Evidence;
use super::error_text::{is_assertion, is_crash};
use super::failed_test::FailedTest;
use crate::cause::{Cause, Rule, place};
use crate::kind::OnFailure;

/// The error that KMS itself gave a request.
fn own_code(request: &TracedRequest) -> &str {
    let end = Some(request.end()).filter(|it| !it.is_injected());
    end.and_then(AttemptEnd::code).unwrap_or_default()
}

/// Depends on every function on the path, since any of them may be the one to repair, and on no
/// other test. `qualifiers` keep warnings and an operator's actions apart.
pub(super) fn cause(
    rule: Rule,
    trigger: &TracedRequest,
    fatal: &TracedRequest,
    qualifiers: &[&str],
) -> Cause {
    let (mut parts, more) = match rule {
        // One missing wait after a write breaks every such reader.
        Rule::StaleRead => (functions(trigger), vec![fatal.operation.as_str()]),
        Rule::ReplicationLag
        | Rule::Rotation
        | Rule::Pagination
        | Rule::Throttling
        | Rule::OperatorChange
        | Rule::Expiry => (functions(trigger), vec![trigger.operation.as_str()]),
        // The function that opens the stream has to repair these for all its callers.
        Rule::NoReconnect | Rule::NoDeadline => (functions(fatal)[..2].to_vec(), Vec::new()),
        // These are settings of a client, which many lines share.
        Rule::NoRetries | Rule::Timeout => (
            vec![fatal.client.name.as_deref().unwrap_or(functions(fatal)[0])],
            Vec::new(),
        ),
        _ => (
            functions(fatal),
            vec![fatal.operation.as_str(), own_code(fatal)],
        ),
    };
    parts.extend(more.iter().chain(qualifiers));
    Cause::new(rule, &parts)
}

/// The file and the name of each function on the path, or of the helper or fixture that sends the
/// request. Never empty.
fn functions(request: &TracedRequest) -> Vec<&str> {
    let frames = request.stack.iter().take(request.path().len().max(1));
    let mut places: Vec<_> = frames.filter_map(|it| place(Some(it))).collect();
    places.dedup();
    places.resize(places.len().max(1), ("", ""));
    places.into_iter().flat_map(<[&str; 2]>::from).collect()
}

/// These are part of IDs, so they must never change.
pub(super) fn action_name(action: OperatorAction) -> &'static str {
    match action {
        OperatorAction::RotateImported => "RotateImported",
        OperatorAction::LeavePending => "LeavePending",
        OperatorAction::MoveAliases => "MoveAliases",
        OperatorAction::MovePrimary => "MovePrimary",
        OperatorAction::AddReplica => "AddReplica",
        OperatorAction::AwaitExpiry => "AwaitExpiry",
    }
}

impl Evidence<'_> {
    /// Up to 0.3.0, a lost CreateKey that was not retried had the rule `no-retries`.
    pub(super) fn ids_as_no_retries(&self, fatal: &TracedRequest, in_fixture: bool) -> Vec<String> {
        let qualifiers = Vec::from_iter(in_fixture.then_some("fixture"));
        let mut ids = self.stackless_ids(Rule::NoRetries, [fatal; 2], &qualifiers);
        ids.extend(self.released_id(Rule::NoRetries, fatal, fatal, in_fixture));
        ids.push(cause(Rule::NoRetries, fatal, fatal, &qualifiers).id);
        ids
    }

    pub(super) fn stackless_ids(
        &self,
        rule: Rule,
        requests: [&TracedRequest; 2],
        qualifiers: &[&str],
    ) -> Vec<String> {
        let [trigger, fatal] = requests.map(|it| TracedRequest {
            stack: Vec::new(),
            client: Default::default(),
            ..it.clone()
        });
        let ids = [
            self.released_id(rule, &trigger, &fatal, qualifiers.contains(&"fixture")),
            Some(cause(rule, &trigger, &fatal, qualifiers).id),
        ];
        ids.into_iter()
            .flatten()
            .filter(|_| requests[1].client.has_new_stack)
            .collect()
    }

    /// What that release made of a failure which has `rule` today. It decides only the released ID.
    pub(super) fn released_rule(&self, test: &FailedTest<'_>, rule: Rule) -> Rule {
        let checks_error = test.last().index == test.fatal.index
            && self.suite.expects_any_error_at(test.fatal)
            && is_assertion(&test.error)
            && !is_crash(&test.error);
        let gives_up = test.fatal.end().is_refused() && (test.passes_error_on || checks_error);
        match self.properties(test.blamed).on_failure {
            OnFailure::Outage if gives_up => self.giving_up(test),
            OnFailure::Unusable(code) if self.passes_on(test, code) => self.giving_up(test),
            OnFailure::Outage | OnFailure::Unusable(_) => Rule::ErrorHandling,
            OnFailure::Is(_) | OnFailure::AfterRetry(_) => rule,
        }
    }

    /// Baselines have these, so they must never change. Nothing for a rule that is newer.
    pub(super) fn released_id(
        &self,
        rule: Rule,
        trigger: &TracedRequest,
        fatal: &TracedRequest,
        in_fixture: bool,
    ) -> Option<String> {
        let place_of = |it| place(self.suite.frame(it)).filter(|_| !it.is_grpc);
        let (file, function) = place_of(fatal).unwrap_or_default();
        let mut parts = match (rule, place_of(trigger)) {
            (Rule::StaleRead, Some((file, function))) => vec![file, function],
            (Rule::ReplicationLag | Rule::Rotation, Some((file, function))) => {
                vec![file, function, &trigger.operation]
            }
            (Rule::StaleRead | Rule::ReplicationLag | Rule::Rotation, None) => {
                vec![trigger.operation.as_str()]
            }
            (Rule::NoRetries | Rule::Timeout, _) => vec![file],
            (
                Rule::NoFailover
                | Rule::ErrorHandling
                | Rule::GivesUp
                | Rule::NotIdempotent
                | Rule::KeyLeftOver
                | Rule::MissingMaterial,
                _,
            ) => {
                vec![file, function, &fatal.operation, own_code(fatal)]
            }
            _ => return None,
        };
        parts.extend(in_fixture.then_some("fixture"));
        (!self.is_rare).then(|| Cause::new(rule, &parts).id)
    }
}
