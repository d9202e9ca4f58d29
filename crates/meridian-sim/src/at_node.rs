//! Implements for a simulated node what `meridian-serving` needs to serve a call. The node leaves
//! each `Need` with the world, and goes on once the world has answered.
#![allow(
    clippy::disallowed_types,
    reason = "a node's work may move between threads, so the protocol asks for what could"
)]

use std::borrow::Cow;
use std::collections::{BTreeSet, VecDeque};
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use meridian_chaos::Staleness;
use meridian_kms::iam::{IamError, QueryPlan};
use meridian_kms::{
    Caller, Change, CommitResult, KmsError, Plan, PlanAnswers, PreflightAnswer, PreflightQuestion,
    ProxyExchange, ProxyQuestion, Region, RegionName, Request,
};
use meridian_serving::{
    Attempt, IamNode, IamResult, KmsNode, Leader, Link, Member, NotCommitted, Peers,
};

/// What a node at work needs from the world.
pub(crate) enum Need {
    Leader,
    /// How far the log of a confirmed leader goes.
    ReadIndex,
    /// To have applied the log up to there.
    Applied(u64),
    /// A pause.
    LookAgain,
    /// A plan on a view of this age.
    Plan(Staleness, PlanAnswers),
    /// The error that a write gets from its older view.
    StaleError,
    /// The plan of an IAM request.
    IamPlan,
    /// Another region's answer.
    Region(Box<PreflightQuestion>),
    /// A change to be committed.
    Propose(Box<Change>),
    /// The leader's work.
    HandToLeader,
    /// The state that the node has applied.
    State,
    /// To have applied another state than this.
    StateAfter(Arc<Region>),
    /// What faults do between this region and that one.
    Link(RegionName),
    /// Whether one of these regions has a leader.
    AnyLeader(BTreeSet<RegionName>),
    Sleep(Duration),
}

/// What the world answers to a need.
pub(crate) enum WorldAnswer {
    Leader(Option<Leader>),
    Index(Option<u64>),
    Done(bool),
    Planned(Box<Result<Plan, KmsError>>),
    StaleError(Option<Box<KmsError>>),
    IamPlanned(Box<Result<QueryPlan, IamError>>),
    Region(Option<PreflightAnswer>),
    Committed(Box<Result<(u64, CommitResult), NotCommitted>>),
    Attempt(Box<Attempt>),
    IamAttempt(Option<Box<IamResult>>),
    State(Arc<Region>),
    Link(Link),
}

/// Where a node leaves its needs and the world its answers. Each need has a number, its turn,
/// because a node can wait for several at once.
#[derive(Default)]
pub(crate) struct Exchange {
    /// Needs that the world has not seen yet.
    pub(crate) needs: VecDeque<(u64, Need)>,
    /// The turns that the node waits for, and their answers until it has read them.
    open: Vec<(u64, Option<WorldAnswer>)>,
    turns: u64,
    pub(crate) caught_up: bool,
    /// The write has stopped waiting for other regions without their confirmation.
    pub(crate) answered_early: bool,
}

impl Exchange {
    fn ask(&mut self, need: Need) -> u64 {
        self.turns += 1;
        self.needs.push_back((self.turns, need));
        self.open.push((self.turns, None));
        self.turns
    }

    /// Whether this turn has no answer yet. Only the first answer counts.
    pub(crate) fn waits_for(&self, turn: u64) -> bool {
        let mut open = self.open.iter();
        open.any(|(it, answer)| *it == turn && answer.is_none())
    }

    pub(crate) fn answer(&mut self, turn: u64, answer: WorldAnswer) {
        if let Some((_, slot)) = self.open.iter_mut().find(|(it, _)| *it == turn) {
            *slot = Some(answer);
        }
    }

    fn take_answer(&mut self, turn: u64) -> Option<WorldAnswer> {
        let mut open = self.open.iter();
        let index = open.position(|(it, answer)| *it == turn && answer.is_some())?;
        self.open.swap_remove(index).1
    }
}

/// A simulated node while it works on one request.
#[derive(Clone, Default)]
pub(crate) struct AtNode(Arc<Mutex<Exchange>>);

/// Waits for the answer to a need, which the world always gives in this variant.
macro_rules! hear {
    ($node:expr, $need:expr, $variant:ident) => {
        match $node.hear($need).await {
            WorldAnswer::$variant(answer) => answer,
            _ => unreachable!("the world answers what it was asked"),
        }
    };
}

impl AtNode {
    pub(crate) fn exchange(&self) -> MutexGuard<'_, Exchange> {
        self.0.lock().expect("held for a moment")
    }

    fn hear(&self, need: Need) -> impl Future<Output = WorldAnswer> + Send + '_ {
        let turn = self.exchange().ask(need);
        poll_fn(move |_| match self.exchange().take_answer(turn) {
            Some(answer) => Poll::Ready(answer),
            None => Poll::Pending,
        })
    }
}

impl Member for AtNode {
    async fn leader(&self) -> Option<Leader> {
        hear!(self, Need::Leader, Leader)
    }

    async fn read_index(&self) -> Option<u64> {
        hear!(self, Need::ReadIndex, Index)
    }

    async fn applied(&self, index: u64) -> bool {
        hear!(self, Need::Applied(index), Done)
    }

    async fn look_again(&self) -> bool {
        hear!(self, Need::LookAgain, Done)
    }
}

impl Peers for AtNode {
    async fn state(&self) -> Arc<Region> {
        hear!(self, Need::State, State)
    }

    async fn state_after(&self, seen: &Arc<Region>) -> Option<Arc<Region>> {
        hear!(self, Need::StateAfter(Arc::clone(seen)), Done);
        Some(self.state().await)
    }

    async fn link(&self, region: &RegionName) -> Link {
        hear!(self, Need::Link(region.clone()), Link)
    }

    async fn any_has_leader(&self, regions: &BTreeSet<RegionName>) -> bool {
        hear!(self, Need::AnyLeader(regions.clone()), Done)
    }

    async fn sleep(&self, duration: Duration) {
        self.hear(Need::Sleep(duration)).await;
    }

    fn count_early_answer(&self) {
        self.exchange().answered_early = true;
    }
}

impl IamNode for AtNode {
    fn member(&self) -> &impl Member {
        self
    }

    fn peers(&self) -> &impl Peers {
        self
    }

    async fn plan(&self) -> Result<QueryPlan, IamError> {
        *hear!(self, Need::IamPlan, IamPlanned)
    }

    async fn propose(&self, change: Change) -> Result<(u64, CommitResult), NotCommitted> {
        *hear!(self, Need::Propose(Box::new(change)), Committed)
    }

    async fn hand_to_leader(&self) -> Option<IamResult> {
        hear!(self, Need::HandToLeader, IamAttempt).map(|result| *result)
    }
}

/// A simulated node with a KMS request.
pub(crate) struct KmsCall {
    pub(crate) node: AtNode,
    pub(crate) caller: Cow<'static, Caller>,
    pub(crate) request: Arc<Request>,
    pub(crate) staleness: Staleness,
}

impl KmsNode for KmsCall {
    fn member(&self) -> &impl Member {
        &self.node
    }

    fn peers(&self) -> &impl Peers {
        &self.node
    }

    fn caller(&self) -> &Caller {
        &self.caller
    }

    fn request(&self) -> &Request {
        &self.request
    }

    fn staleness(&self) -> &Staleness {
        &self.staleness
    }

    async fn stale_error(&self) -> Option<KmsError> {
        hear!(self.node, Need::StaleError, StaleError).map(|error| *error)
    }

    fn has_caught_up(&self) -> bool {
        self.node.exchange().caught_up
    }

    async fn plan(&self, staleness: &Staleness, answers: &PlanAnswers) -> Result<Plan, KmsError> {
        let need = Need::Plan(staleness.clone(), answers.clone());
        *hear!(self.node, need, Planned)
    }

    async fn ask_region(&self, question: &PreflightQuestion) -> Option<PreflightAnswer> {
        hear!(self.node, Need::Region(Box::new(question.clone())), Region)
    }

    async fn ask_proxy(&self, _: ProxyQuestion) -> ProxyExchange {
        unreachable!("no simulated key is in an external key store")
    }

    async fn propose(&self, change: Change) -> Result<(u64, CommitResult), NotCommitted> {
        *hear!(self.node, Need::Propose(Box::new(change)), Committed)
    }

    async fn hand_to_leader(&self) -> Attempt {
        *hear!(self.node, Need::HandToLeader, Attempt)
    }

    async fn flush_usage(&self) {
        // No simulated node notes uses.
    }
}
