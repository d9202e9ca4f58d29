//! What a test runner reports.

use serde::Deserialize;

use crate::trace::{Category, Client, Frame, MissingCapabilities, Scope, TestFailure};

/// The lines with which the wrappers of test binaries begin and end their logs.
pub(super) const SUITE_BEGINS: &str = "meridian-suite: ";
pub(super) const SUITE_ENDS: &str = "meridian-suite-end";

#[derive(Debug, PartialEq, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub(crate) enum TestEvent {
    Enter(Scope),
    /// The test waits while others run.
    Pause {
        test: String,
    },
    End {
        test: String,
        outcome: Outcome,
        #[serde(flatten)]
        failure: TestFailure,
    },
    /// A test runner has started that has no plugin, at least in this version.
    Unsupported {
        runner: String,
    },
    /// A plugin's self-check has failed.
    Check {
        missing: MissingCapabilities,
    },
    /// The category of a failure, from a runner whose `End` is read from its log.
    Category {
        test: String,
        category: Option<Category>,
    },
    /// The client has stopped waiting for a response that its plugin delays.
    Cancel {
        invocation: String,
    },
    /// Whether the function that made a request has run again without one. The last event counts.
    Cache {
        invocation: String,
        is_hit: bool,
    },
    Call {
        invocation: String,
        test: Option<String>,
        #[serde(default)]
        stack: Vec<Frame>,
        #[serde(rename = "client")]
        name: Option<String>,
        #[serde(flatten)]
        client: Client,
        /// The function that makes it outside any test, for a runner that reports no fixtures.
        setup: Option<String>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Outcome {
    Passed,
    Failed,
    Skipped,
}

impl TestEvent {
    pub(super) fn enter(test: &str) -> TestEvent {
        TestEvent::Enter(Scope {
            test: Some(test.to_owned()),
            ..Scope::default()
        })
    }

    /// The end of a test of which only the output is known.
    pub(super) fn end(
        test: &str,
        outcome: Outcome,
        output: &str,
        message: Option<&str>,
    ) -> TestEvent {
        let failure = TestFailure {
            message: message.unwrap_or("the test failed").trim().to_owned(),
            details: output.to_owned(),
            ..TestFailure::default()
        };
        TestEvent::End {
            test: test.to_owned(),
            outcome,
            failure,
        }
    }
}
