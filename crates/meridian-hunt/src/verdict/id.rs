//! The ID of a problem, and the coarser one that release 490d2475 gave it.

use meridian_harness::trace::{AttemptEnd, TracedRequest};

use crate::cause::{Cause, Rule, place};
use crate::suite::Suite;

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

/// Baselines have these, so they must never change. Nothing for a rule that is newer.
pub(super) fn released_id(
    rule: Rule,
    trigger: &TracedRequest,
    fatal: &TracedRequest,
    in_fixture: bool,
    suite: &Suite,
) -> Option<String> {
    let place_of = |it| place(suite.frame(it)).filter(|_| !it.is_grpc);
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
    Some(Cause::new(rule, &parts).id)
}
