//! Finds the request that made a test fail, as opposed to those that the application handled.

use std::cmp::Reverse;

use meridian_harness::trace::{AttemptEnd, Category, TestFailure, TracedRequest};

use crate::suite::Suite;

/// The messages of injected errors, by which an error is recognized that has lost its code.
const INJECTED_MESSAGES: [&str; 3] = [
    "Rate exceeded",
    "A fault refused the request",
    "The region did not answer in time",
];

/// Errors that stand for another one: the deadline of a whole request has passed in the SDK for Go,
/// JavaScript or Java, or a child process has failed.
const OPAQUE_MESSAGES: [&str; 4] = [
    "context deadline exceeded",
    "AbortError",
    "ApiCallTimeoutException",
    "exit status ",
];

/// How clients without a plugin report a closed connection.
const CONNECTION_MESSAGES: [&str; 9] = [
    "onnection",
    "ECONNRESET",
    "socket hang up",
    "EOF",
    "ReadTimeout",
    "TimeoutError",
    "Unable to execute HTTP request",
    "dispatch failure",
    "UNAVAILABLE",
];
const CLOSED: &str = "ConnectionReset";

/// The failed request that the test's error names, by its request ID or its error code.
pub fn named_in_error<'a>(
    requests: &[&'a TracedRequest],
    failure: &TestFailure,
) -> Option<&'a TracedRequest> {
    let evidence = |request: &'a TracedRequest| {
        let code = request.end().code()?;
        let names = |text: &str| {
            let has_message = || INJECTED_MESSAGES.iter().any(|it| text.contains(it));
            let is_closed =
                || code == CLOSED && CONNECTION_MESSAGES.iter().any(|it| text.contains(it));
            text.contains(code) || is_closed() || request.end().is_injected() && has_message()
        };
        // The outermost error comes first.
        let position = failure.details.find(&request.attempts.last()?.request_id);
        let evidence = (
            names(&failure.message),
            position.map(Reverse),
            names(&failure.details),
        );
        (evidence != (false, None, false)).then_some((evidence, request))
    };
    let named = requests.iter().copied().filter_map(evidence);
    let named = named.max_by_key(|(evidence, _)| *evidence);
    // Such an error stands for the last request that failed, if that was refused.
    let is_opaque = matches!(
        failure.category,
        Some(Category::Connection | Category::Deadline)
    ) || OPAQUE_MESSAGES
        .iter()
        .any(|it| failure.details.contains(it));
    let refused = requests
        .iter()
        .rfind(|it| *it.end() != AttemptEnd::Succeeded)
        .filter(|it| is_opaque && matches!(it.end(), AttemptEnd::Refused(_)));
    named.map(|(_, request)| request).or(refused.copied())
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

/// Whether a test ended with a programming error, such as one in an error handler.
pub fn is_crash(failure: &TestFailure) -> bool {
    const CRASHES: [&str; 9] = [
        "AttributeError",
        "IndexError",
        "KeyError",
        "NameError",
        "ReferenceError",
        "TypeError",
        "UnboundLocalError",
        "java.lang.NullPointerException",
        "panic: runtime error",
    ];
    CRASHES.iter().any(|it| failure.message.starts_with(it))
}

/// What the plugin says, or else what the text suggests.
pub fn category(failure: &TestFailure) -> Option<Category> {
    let is_assertion = failure.message.contains("Assert");
    failure
        .category
        .or(is_crash(failure).then_some(Category::Crash))
        .or(is_assertion.then_some(Category::Assertion))
}

/// The error in one line. Python's gRPC errors have their status and message on further lines.
pub fn summary(failure: &TestFailure) -> String {
    const GRPC_ERROR: &str = " of RPC that terminated with:";
    let with_status = || {
        let (start, end) = failure.message.split_once(GRPC_ERROR)?;
        // A plugin's details begin with the outermost error, and a traceback ends with it.
        let (_, fields) = match failure.details.starts_with(start) {
            true => failure.details.split_once(GRPC_ERROR)?,
            false => failure.details.rsplit_once(GRPC_ERROR)?,
        };
        let field = |name| fields.lines().find_map(|it| it.trim().strip_prefix(name));
        let (status, message) = (field("status = StatusCode.")?, field("details = ")?);
        let (start, _) = start.rsplit_once('<')?;
        Some(format!(
            "{start}{status}: {}{end}",
            message.trim_matches('"')
        ))
    };
    with_status().unwrap_or_else(|| failure.message.clone())
}
