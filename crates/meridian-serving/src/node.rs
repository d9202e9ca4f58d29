//! What a node has to provide so that it can serve calls.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use meridian_chaos::{Faults, Staleness};
use meridian_kms::iam::{IamError, QueryPlan};
use meridian_kms::{
    Caller, Change, CommitResult, KmsError, Plan, PlanAnswers, PreflightAnswer, PreflightQuestion,
    ProxyExchange, ProxyQuestion, Region, RegionName, Request, Response,
};

use crate::error::CallError;

/// Who leads a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leader {
    /// This node, as it believes.
    Here,
    Elsewhere,
}

/// Why a change was not committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotCommitted {
    /// Nothing happened: this node does not lead.
    NotLeader,
    /// It may have happened.
    Unknown(String),
}

/// How a leader's attempt at a call ended.
#[allow(
    clippy::large_enum_variant,
    reason = "nearly every attempt is answered"
)]
pub enum Attempt {
    /// Answered. Whoever shows the answer must have applied the log up to this place.
    Answered(u64, Result<Response, CallError>),
    /// This node does not lead; nothing happened.
    NotLeader,
}

/// The members of an IAM or STS response as XML, or the error.
pub type IamResult = Result<String, IamError>;

/// What the active faults do to requests from one region to another, and to their responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    Clear,
    /// They may be late or lost.
    Hindered,
    /// No response can arrive.
    Cut,
}

impl Link {
    pub fn between(faults: &Faults, (from, to): (&str, &str), now_ms: i64) -> Link {
        if faults.is_empty() || !faults.hinders(from, to, now_ms) {
            Link::Clear
        } else if faults.cuts(from, to, now_ms) || faults.cuts(to, from, now_ms) {
            Link::Cut
        } else {
            Link::Hindered
        }
    }
}

/// A node as a member of its region's Raft group, for as long as one call may take.
pub trait Member: Sync {
    /// Who leads, as soon as this node knows it; nothing once the call has taken too long.
    fn leader(&self) -> impl Future<Output = Option<Leader>> + Send;

    /// How far the leader's log goes, once a majority has confirmed that it leads.
    fn read_index(&self) -> impl Future<Output = Option<u64>> + Send;

    /// Waits until this node has applied the log up to there; `false` if that takes too long.
    fn applied(&self, index: u64) -> impl Future<Output = bool> + Send;

    /// Waits a little, or until somebody else leads; `false` once the call has taken too long.
    fn look_again(&self) -> impl Future<Output = bool> + Send;
}

/// What a node needs in order to wait for other regions. Any of these futures may be dropped before
/// it is ready.
pub trait Peers: Sync {
    /// The newest state that this node has applied. Its feeds say what other regions have confirmed.
    fn state(&self) -> impl Future<Output = Arc<Region>> + Send;

    /// The newest state, as soon as it is another one than `seen`. `None` if the node has stopped.
    fn state_after(&self, seen: &Arc<Region>) -> impl Future<Output = Option<Arc<Region>>> + Send;

    /// The link from this node's region to another one, now.
    fn link(&self, region: &RegionName) -> impl Future<Output = Link> + Send;

    /// Whether a node of any of these regions says that it leads.
    fn any_has_leader(&self, regions: &BTreeSet<RegionName>) -> impl Future<Output = bool> + Send;

    fn sleep(&self, duration: Duration) -> impl Future<Output = ()> + Send;

    /// Counts a write that has stopped waiting without a confirmation.
    fn count_early_answer(&self);
}

/// A node at work on a KMS request.
pub trait KmsNode: Sync {
    fn member(&self) -> &impl Member;

    fn peers(&self) -> &impl Peers;

    fn caller(&self) -> &Caller;

    /// What the client asks.
    fn request(&self) -> &Request;

    /// How old the view is that the request sees, if a fault says so.
    fn staleness(&self) -> &Staleness;

    /// The error of that view, if the newest state gives another answer.
    fn stale_error(&self) -> impl Future<Output = Option<KmsError>> + Send;

    /// Whether this node has confirmed since it started who leads. What it had applied and shown
    /// before, it may have to apply again: until then its view can be older than its last answer.
    fn has_caught_up(&self) -> bool;

    /// Plans the request once, on a view of this age, with what others have answered.
    fn plan(
        &self,
        staleness: &Staleness,
        answers: &PlanAnswers,
    ) -> impl Future<Output = Result<Plan, KmsError>> + Send;

    /// Asks another region; nothing if that fails. The caller limits the time.
    fn ask_region(
        &self,
        question: &PreflightQuestion,
    ) -> impl Future<Output = Option<PreflightAnswer>> + Send;

    /// Asks the proxy of an external key store.
    fn ask_proxy(&self, question: ProxyQuestion) -> impl Future<Output = ProxyExchange> + Send;

    /// Has the region agree on a change. Returns its place in the log with what came of it.
    fn propose(
        &self,
        change: Change,
    ) -> impl Future<Output = Result<(u64, CommitResult), NotCommitted>> + Send;

    /// Has the leader, which is another node, [serve](crate::serve_at_leader) the call.
    fn hand_to_leader(&self) -> impl Future<Output = Attempt> + Send;

    /// Has the region agree on the uses of keys that this node has noted.
    fn flush_usage(&self) -> impl Future<Output = ()> + Send;
}

/// A node at work on an IAM or STS request.
pub trait IamNode: Sync {
    fn member(&self) -> &impl Member;

    fn peers(&self) -> &impl Peers;

    /// Plans the request once, on this node's newest state.
    fn plan(&self) -> impl Future<Output = Result<QueryPlan, IamError>> + Send;

    /// Has the region agree on a change. Returns its place in the log with what came of it.
    fn propose(
        &self,
        change: Change,
    ) -> impl Future<Output = Result<(u64, CommitResult), NotCommitted>> + Send;

    /// Has the leader, which is another node, [serve](crate::serve_iam) the request. `None` if that
    /// node does not lead, and nothing has happened.
    fn hand_to_leader(&self) -> impl Future<Output = Option<IamResult>> + Send;
}
