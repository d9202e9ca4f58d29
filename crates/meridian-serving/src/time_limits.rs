//! How long the steps of a call may take.

use std::time::Duration;

/// How long a node looks for a leader that confirms its leadership.
pub const LEADER: Duration = Duration::from_secs(5);
/// How long a node waits before it looks for the leader again, if it hears of no change.
pub const LOOK_AGAIN: Duration = Duration::from_millis(20);
/// How long a proposal may take before its outcome counts as unknown.
pub const PROPOSAL: Duration = Duration::from_secs(10);
/// How long another node may work on a call; it gives up earlier by itself.
pub const FORWARDED: Duration = Duration::from_secs(20);
/// How long a write waits for other regions that it can do without: for their confirmations after
/// the commit, and for the replica's region before the commit of ReplicateKey.
pub const OTHERS: Duration = Duration::from_millis(500);
/// How often a write that waits for confirmations checks whether those regions have a leader.
pub const LEADER_CHECK: Duration = Duration::from_millis(50);
/// How long another region may take to answer a question. A round trip takes over 2 s under the
/// profile `aws-worst`.
pub const QUESTION: Duration = Duration::from_secs(4);
