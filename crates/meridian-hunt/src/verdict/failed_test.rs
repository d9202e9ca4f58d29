//! Finds the request that made a test fail, and the fault that is responsible.

use meridian_harness::trace::{AttemptEnd, Category, TestFailure, TracedRequest};

use super::Evidence;
use super::error_text::{category, is_crash, named_in_error};
use crate::suite::Suite;

pub(super) struct FailedTest<'a> {
    pub error: TestFailure,
    pub category: Option<Category>,
    /// The test's requests, from the one at which the first fault began.
    pub requests: &'a [&'a TracedRequest],
    pub fatal: &'a TracedRequest,
    /// The error names the fatal request.
    pub is_named: bool,
    /// It does, and is no crash.
    pub passes_error_on: bool,
    pub has_unhandled_error: bool,
    /// The run was stopped before the test had ended.
    pub was_stopped: bool,
    /// An index into the faults of the trial.
    pub blamed: usize,
}

impl<'a> FailedTest<'a> {
    pub fn new(
        evidence: &Evidence<'_>,
        error: TestFailure,
        requests: &'a [&'a TracedRequest],
    ) -> Self {
        let named = named_in_error(requests, &error);
        let unhandled = last_unhandled(requests, evidence.suite);
        let is_stale = |it: usize| evidence.faults[it].effect.is_stale();
        let stale_read = requests[1..]
            .iter()
            .find(|it| evidence.fault_of(it).is_some_and(is_stale));
        let fatal = named
            .or(unhandled)
            .or(stale_read.copied())
            .unwrap_or(requests[0]);
        // Without a fault of its own, it is the last one that began before it.
        let preceding = evidence.began().filter(|it| it.0 <= fatal.index).max();
        FailedTest {
            category: category(&error),
            passes_error_on: named.is_some() && !is_crash(&error),
            is_named: named.is_some(),
            has_unhandled_error: unhandled.is_some(),
            was_stopped: evidence.run.was_stopped_in(&fatal.scope.test),
            blamed: evidence
                .fault_of(fatal)
                .or(preceding.map(|it| it.1))
                .unwrap_or(0),
            error,
            requests,
            fatal,
        }
    }

    pub fn last(&self) -> &'a TracedRequest {
        self.requests[self.requests.len() - 1]
    }

    /// Whether the fatal request is one with which the test checks its application.
    pub fn is_check(&self) -> bool {
        self.fatal.is_from_test_code() && !self.requests[0].is_from_test_code()
    }
}

/// The last request that failed unexpectedly, and was not repeated with success from the same line.
pub fn last_unhandled<'a>(
    requests: &[&'a TracedRequest],
    suite: &Suite,
) -> Option<&'a TracedRequest> {
    let mut recovered: Option<&TracedRequest> = None;
    for &request in requests.iter().rev() {
        let repeats = |it: &TracedRequest| {
            let function = |it| suite.frame(it).map(|frame| frame.function_path());
            it.operation == request.operation && function(it) == function(request)
        };
        if *request.end() == AttemptEnd::Succeeded {
            recovered = Some(request);
        } else if !recovered.is_some_and(repeats) && !suite.expects_error_of(request) {
            return Some(request);
        }
    }
    None
}
