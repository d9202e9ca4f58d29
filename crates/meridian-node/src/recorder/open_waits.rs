//! The waits that have not been written yet. `waits.rs` updates them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use meridian_api::OutcomeSlot;
use meridian_chaos::explain::{ClusterFacts, Explanation};
use meridian_judge::wait::Wait;
use meridian_kms::{KeyRef, Operation, RegionName};
use meridian_proto::v1::KeySetState;

use crate::faults::active_faults::ActiveFaults;

pub(super) struct Waits {
    pub faults: ActiveFaults,
    /// The one that was last repeated comes last.
    pub polls: Vec<Poll>,
    pub streams: BTreeMap<u64, Stream>,
    pub streams_opened: u64,
    /// Streams that ended before their key changed. The next one for the same key continues the wait.
    pub ended_streams: Vec<OpenWait>,
}

pub(super) struct OpenWait {
    pub wait: Wait,
    pub skipped_at_start: Duration,
    /// The cluster when the client was last seen waiting.
    pub cluster: ClusterFacts,
    /// That of its last answer.
    pub explanation: Option<Explanation>,
    /// The last message of its streams, and when that first arrived by the client's clock.
    pub last_state: Option<(Box<KeySetState>, i64)>,
}

/// A request that may begin, continue or end a wait.
pub(super) struct PolledRequest {
    /// Equal for the repetitions of a request.
    pub digest: u64,
    pub region: RegionName,
    pub operation: Operation,
    pub request_id: String,
    pub key_name: Option<String>,
    pub key: Option<KeyRef>,
    pub explanation: Option<Explanation>,
}

pub(super) struct Poll {
    pub open: OpenWait,
    pub digest: u64,
    /// A hash of the last answer, and how often it has come in a row.
    pub answer: u64,
    pub times: u32,
    pub has_repeated: bool,
    /// The client has also used the key, so it may read it before each use.
    pub is_between_uses: bool,
}

pub(super) struct Stream {
    pub open: OpenWait,
    /// By the client's clock, which `meridian clock skip` does not move.
    pub last_message_ms: Option<i64>,
    pub has_seen_change: bool,
    /// From then on, a client that cancels the stream does so because of its deadline.
    pub deadline: Option<Instant>,
    pub outcome: OutcomeSlot,
}
