//! Decides which findings are one bug. IDs are finer, because baselines depend on them.

use crate::cause::Rule;
use crate::suite::hash;
use crate::verdict::Problem;

/// Equal for the problems that one change to the application repairs.
pub fn group_key(problem: &Problem) -> u64 {
    let (rule, request) = (problem.cause.rule, &problem.fatal);
    let cause = match rule {
        // One handler around all its requests ends the outermost function.
        _ if problem.stops_at_error => {
            let outermost = request.path().last().map(|it| it.function_path());
            hash(outermost.or_else(|| request.scope.test.clone()))
        }
        _ if problem.frame.is_none() => hash(&problem.cause.id),
        // One wait before a request covers every write that it can miss, but no stale answer to another request.
        Rule::StaleRead | Rule::ReplicationLag => hash((
            request.path(),
            &problem.frame,
            &request.operation,
            problem
                .race
                .as_ref()
                .map_or(&request.operation, |it| &it.request.operation),
            problem.waited.is_some(),
        )),
        // The line that sends the request can repair these for all its callers.
        Rule::NoFailover
        | Rule::SlowFailover
        | Rule::NotIdempotent
        | Rule::KeyLeftOver
        | Rule::Pagination => hash((rule.name(), &problem.frame, &request.operation)),
        Rule::NoBackoff => hash((rule.name(), request.stack.first())),
        _ => hash(&problem.cause.id),
    };
    hash((cause, problem.severity))
}
