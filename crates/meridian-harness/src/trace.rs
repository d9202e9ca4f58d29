//! The tests of a run and their requests: who called what from where, and how it ended.

pub mod audit;
pub mod balance;
pub(crate) mod builder;
mod capability;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use meridian_kms::{KeyRef, Operation, RegionName};
pub use meridian_node::CallDetails;
use meridian_scenario::{Phase, TestFault};
use serde::{Deserialize, Serialize};

pub use crate::key_facts::KeyFacts;
use crate::write_effect::WriteEffect;
pub use capability::{Capability, MissingCapabilities};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Trace {
    /// By ID. Empty if no test runner reported.
    pub tests: BTreeMap<String, TestRecord>,
    /// In the order of their first attempts.
    pub requests: Vec<TracedRequest>,
    /// The WatchKeySet streams, each with the index of the request after it. Those of a test that has
    /// a fault at a stream are in `requests` instead, so no other fault counts or affects streams.
    #[serde(skip)]
    pub streams: Vec<TracedRequest>,
    /// For each test fault of the scenario, the index of the request at which it began.
    pub triggers: Vec<Option<usize>>,
    /// The test runners that ran without a plugin, such as `mocha 13.0.0`.
    pub unsupported_runners: BTreeSet<String>,
    /// What a plugin could not do, with the reason.
    #[serde(skip)]
    pub missing: BTreeSet<(Capability, String)>,
    /// Some request was not compared with every write that it could have missed.
    #[serde(skip)]
    pub exceeds_look_back: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TestRecord {
    /// Nothing if the run ended first.
    pub outcome: Option<TestOutcome>,
    #[serde(skip)]
    pub duration: Duration,
    pub returned: Option<Returned>,
}

/// What a test got from the call into its application in which the last injected error happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Returned {
    Raised,
    /// A value that reports a failure.
    Failure,
    False,
    Nothing,
    /// A value that cannot hold an error, such as `True` or an empty list.
    Plain,
    #[serde(other)]
    Other,
}

/// The type of a test's error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Category {
    Assertion,
    /// A programming error in the application.
    Crash,
    Connection,
    Deadline,
    #[serde(other)]
    Error,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TestOutcome {
    Passed,
    Skipped,
    Failed(TestFailure),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestFailure {
    pub phase: Phase,
    /// The error in one line.
    pub message: String,
    /// The error with its causes.
    pub details: String,
    /// The test runner's own timeout ended the test.
    pub timed_out: bool,
    /// These are known only from a plugin.
    pub category: Option<Category>,
    pub returned: Option<Returned>,
}

/// The part of a test that is running.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Scope {
    /// Nothing for a call that cannot be attributed to a test.
    pub test: Option<String>,
    pub phase: Phase,
    pub fixture: Option<String>,
    /// Other tests depend on it: a session fixture, or code that runs while no test does.
    pub shared: bool,
}

/// A line of the project's own code.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Frame {
    /// Relative to the working directory, if it is inside.
    pub file: String,
    pub line: u32,
    pub function: String,
    /// It is test code, not the code under test.
    pub in_test: bool,
}

/// A request with its retries.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TracedRequest {
    /// Its position in the trace.
    #[serde(skip)]
    pub index: usize,
    pub scope: Scope,
    /// Innermost first. Empty if no plugin reported it.
    pub stack: Vec<Frame>,
    pub region: RegionName,
    pub operation: String,
    /// The key that it uses or has created.
    pub key: Option<KeyRef>,
    /// That key before the first attempt.
    pub key_facts: Option<KeyFacts>,
    pub by_alias: bool,
    pub is_grpc: bool,
    #[serde(default, with = "CallDetailsFields")]
    pub details: CallDetails,
    pub client: Client,
    pub effect: WriteEffect,
    /// The region of a new replica or a new primary.
    pub target_region: Option<RegionName>,
    pub attempts: Vec<Attempt>,
    /// The indexes of the test faults that it could notice.
    pub faults: Vec<usize>,
    /// Equal where the same code sends the same operation to the same region, in every run of one build.
    #[serde(skip)]
    pub call_path: u64,
    /// For a write: the later requests whose answers depend on it, in their order.
    #[serde(skip)]
    pub races: Vec<Race>,
    /// For a write that goes on after its response: in each region, the first request whose answer
    /// depends on its end, with the answer while it is in progress.
    #[serde(skip)]
    pub awaited_by: BTreeMap<RegionName, Race>,
    /// Set if the test fault `hide` has changed its answer.
    #[serde(skip)]
    pub missed: Option<Race>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stream: Option<StreamFacts>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct StreamFacts {
    pub has_deadline: bool,
    pub messages: u64,
}

/// A request whose answer depends on whether an earlier write is visible.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Race {
    /// Equal for the same kind of stale answer at the same call path, in every run of one build.
    pub id: u64,
    /// The index of the request in its trace.
    pub request: usize,
    /// The two answers, in the words that tell them apart.
    pub answer: String,
    pub stale_answer: String,
    /// The stale answer is an error code.
    pub is_error: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "CallDetails", default = "CallDetails::default")]
struct CallDetailsFields {
    has_marker: bool,
    is_filtered: bool,
    has_session: bool,
}

/// The client that has sent a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Client {
    /// Where it was created, with its settings, if a plugin knows.
    pub name: Option<String>,
    /// An AWS SDK, whose retries can be told from the application's own.
    pub is_sdk: bool,
    pub has_plugin: bool,
    /// A plugin can trigger its timeout early.
    pub can_time_out: bool,
    /// That of one attempt.
    pub timeout_ms: Option<u64>,
    /// Its process follows the skipped time, and its plugin can delay a response.
    pub has_clock: bool,
    /// Its plugin carries out the fault `idle`.
    pub sees_cache_hits: bool,
    /// What its plugin cannot do. That is a gap only if a fault needs it.
    #[serde(skip_serializing)]
    pub missing: MissingCapabilities,
    /// Earlier releases knew no stack or client name for its requests, and their IDs had neither.
    pub has_new_stack: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub request_id: String,
    /// When it arrived, by the emulated clock.
    pub at_ms: i64,
    /// How much of that time was skipped.
    #[serde(default)]
    pub skipped_ms: i64,
    pub end: AttemptEnd,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AttemptEnd {
    Succeeded,
    /// With this error code, by the rules of KMS.
    Failed(String),
    /// A test fault refused it with this error code.
    Refused(String),
    /// It was carried out, and a test fault gave the client this error code.
    Lost(String),
    /// The client stopped waiting.
    NoResponse,
}

impl AttemptEnd {
    /// The error code that the client got.
    pub fn code(&self) -> Option<&str> {
        match self {
            AttemptEnd::Failed(code) | AttemptEnd::Refused(code) | AttemptEnd::Lost(code) => {
                Some(code)
            }
            AttemptEnd::Succeeded | AttemptEnd::NoResponse => None,
        }
    }

    pub fn is_refused(&self) -> bool {
        matches!(self, AttemptEnd::Refused(_))
    }

    pub fn is_injected(&self) -> bool {
        matches!(self, AttemptEnd::Refused(_) | AttemptEnd::Lost(_))
    }
}

impl Client {
    /// Only a real delay triggers the timeout of an attempt.
    pub fn can_skip_delay(&self, ms: u64) -> bool {
        self.has_clock && self.timeout_ms.is_none_or(|it| it > ms)
    }
}

impl Frame {
    /// `file::function`, which stays the same when lines move.
    pub fn function_path(&self) -> String {
        format!("{}::{}", self.file, self.function)
    }
}

impl TracedRequest {
    /// How its last attempt ended. A hedged attempt that was cancelled after a success does not count.
    pub fn end(&self) -> &AttemptEnd {
        let mut ends = self.attempts.iter().rev().map(|it| &it.end);
        let responded = ends.clone().find(|it| **it != AttemptEnd::NoResponse);
        let success = responded.filter(|it| **it == AttemptEnd::Succeeded);
        success.or(ends.next()).unwrap_or(&AttemptEnd::NoResponse)
    }

    /// Nothing for a stream, or a call of STS or IAM.
    pub fn kms_operation(&self) -> Option<Operation> {
        Operation::from_name(&self.operation)
    }

    /// Whether test code makes it directly.
    pub fn is_from_test_code(&self) -> bool {
        self.stack.first().is_some_and(|it| it.in_test)
    }

    /// The frames below the test's own, innermost first.
    pub fn path(&self) -> &[Frame] {
        let length = self.stack.iter().take_while(|it| !it.in_test).count();
        &self.stack[..length]
    }

    /// Whether both may belong to one call of a test into its application. A stack that does not reach
    /// the test, as in a thread or a plain program, cannot rule that out.
    pub fn may_share_call_with(&self, other: &TracedRequest) -> bool {
        let [own, others] = [self, other].map(|it| {
            let (path, in_test) = it.stack.split_at(it.path().len());
            in_test
                .first()
                .map(|line| (line, path.last().map(|it| &it.function)))
        });
        self.scope == other.scope && own.zip(others).is_none_or(|(own, others)| own == others)
    }

    /// Whether it may use the import token or the session that `issuing` got.
    pub fn uses_result_of(&self, issuing: &TracedRequest) -> bool {
        match (self.kms_operation(), issuing.kms_operation()) {
            (Some(_), None) => self.details.has_session,
            (Some(Operation::ImportKeyMaterial), _) => {
                (&self.region, self.key) == (&issuing.region, issuing.key)
            }
            _ => false,
        }
    }

    /// Whether it has the same operation, region and key.
    pub fn is_like(&self, other: &TracedRequest) -> bool {
        (&self.operation, &self.region, self.key) == (&other.operation, &other.region, other.key)
    }

    /// Whether the same code sends the same request.
    pub fn repeats(&self, other: &TracedRequest) -> bool {
        self.is_like(other) && self.has_stack_of(other)
    }

    /// After an `await`, a stack of JavaScript lacks the callers that have only returned a promise. So a
    /// retry can have fewer frames than the first request.
    pub fn has_stack_of(&self, first: &TracedRequest) -> bool {
        let mut frames = first.stack.iter();
        (self.stack.first(), self.stack.last()) == (first.stack.first(), first.stack.last())
            && self.stack.iter().all(|own| frames.any(|it| it == own))
    }

    /// Whether it is one of the calls that a fault counts until it begins.
    pub fn is_counted_by(&self, fault: &TestFault) -> bool {
        let is_from = |path: &String| {
            self.stack
                .iter()
                .take(1)
                .any(|it| it.function_path() == *path)
        };
        self.operation == fault.operation
            && self.scope.test == fault.test
            && self.scope.phase == fault.phase
            && self.scope.fixture == fault.fixture
            && self.region.as_str() == fault.region
            && fault.function.as_ref().is_none_or(is_from)
    }

    /// Whether a fault that began at `trigger` can affect it. The requests with which a test checks
    /// its application see the true state.
    pub fn shares_faults_with(&self, trigger: &TracedRequest) -> bool {
        self.scope.test == trigger.scope.test
            && self.scope.phase == trigger.scope.phase
            && (trigger.is_from_test_code() || !self.is_from_test_code())
    }

    /// Whether both may be about the same key.
    pub fn may_share_key_with(&self, other: &TracedRequest) -> bool {
        self.key
            .zip(other.key)
            .is_none_or(|(one, other)| one == other)
    }
}
