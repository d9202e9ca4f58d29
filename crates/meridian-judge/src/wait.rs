//! A wait of a client: an open stream, or a read that it repeats while the answer stays the same.

use meridian_kms::{KeyRef, Operation, WATCH_KEY_SET};
use serde::{Deserialize, Serialize};

/// A read is a poll from this occurrence on. Many programs read something twice for other reasons.
pub const POLL_COUNT: u32 = 3;

/// Whether a success only shows a state. Any other operation does work, such as Decrypt.
pub fn reads_state(operation: Operation) -> bool {
    operation != Operation::GetParametersForImport
        && ["Describe", "Get", "List"]
            .iter()
            .any(|it| operation.name().starts_with(it))
}

/// `docs/reference/results.md` describes the members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wait {
    pub region: String,
    pub operation: String,
    pub key: Option<KeyRef>,
    /// An alias if the key has one, or else as the client wrote it.
    pub key_name: Option<String>,
    pub began_ms: i64,
    pub ended_ms: i64,
    pub skipped_ms: u64,
    /// The polls, or the streams that the client has opened one after the other.
    pub requests: u32,
    pub last_request_id: String,
    pub end: WaitEnd,
    /// The error code of the last answer.
    pub error: Option<String>,
    /// The IDs of the faults that have prolonged it.
    pub faults: Vec<String>,
    /// At its end. Absent if the client got a new answer.
    pub cause: Option<WaitCause>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WaitEnd {
    /// The client stopped at a new answer.
    #[default]
    Answered,
    /// It stopped polling, or closed the stream, without one.
    GaveUp,
    DeadlineExceeded,
    /// The stream failed, and was not opened again.
    Failed,
    /// The stream was open when the run ended.
    Open,
}

/// Why the answer did not change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitCause {
    /// A clause, such as `the key stayed in Creating`.
    pub state: String,
    /// The most important sentence comes first.
    pub reasons: Vec<String>,
    /// The `reason` of each rotation blocker.
    pub blockers: Vec<String>,
    /// The key was not at rest, or the client saw stale data.
    pub is_pending: bool,
    /// Nobody had to send a request for the state to change.
    pub ends_by_itself: bool,
    /// The longest time that AWS's users report for the operation in progress.
    pub longest_on_aws_ms: Option<i64>,
}

impl Wait {
    pub fn is_stream(&self) -> bool {
        self.operation == WATCH_KEY_SET
    }

    pub fn duration_ms(&self) -> i64 {
        self.ended_ms.saturating_sub(self.began_ms)
    }
}
