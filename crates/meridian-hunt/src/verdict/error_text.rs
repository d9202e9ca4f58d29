//! All that the verdict reads from the text of a test's error.

use std::cmp::Reverse;

use meridian_harness::trace::{AttemptEnd, Category, TestFailure, TracedRequest};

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

/// Whether the name of the error's type blames the data or the key.
pub fn blames_data(failure: &TestFailure) -> bool {
    const WORDS: &str = "NotFound NoSuch NotExist Missing Invalid Corrupt Tamper Forge";
    let name = failure.message.split(':').next().unwrap_or_default();
    !name.contains(' ') && WORDS.split(' ').any(|it| name.contains(it))
}

/// Whether the application has put an error of its own around that of a request.
pub fn wraps(failure: &TestFailure, request: &TracedRequest) -> bool {
    request
        .end()
        .code()
        .is_some_and(|it| !failure.message.contains(it))
}

pub fn is_assertion(failure: &TestFailure) -> bool {
    failure.message.contains("Assert")
}

/// What the plugin says, or else what the text suggests.
pub fn category(failure: &TestFailure) -> Option<Category> {
    failure
        .category
        .or(is_crash(failure).then_some(Category::Crash))
        .or(is_assertion(failure).then_some(Category::Assertion))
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
