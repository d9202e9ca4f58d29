//! Sends a leader's heartbeats, and stops its appends while it has no quorum.
//!
//! An openraft leader never steps down by itself, and a follower that still gets its appends votes
//! for nobody else. So a leader that can send but not receive would block a healthy majority.
//!
//! When acknowledgements stop, the leader probes its peers with a message that renews no lease. If
//! no quorum can take its entries, it sends none until one can. It keeps its role meanwhile: that
//! needs no disk, and a node that lost its disk can recover only from a leader.
//!
//! Safety does not depend on this: to Raft, the appends are lost messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::future::{join, join_all};
use openraft::async_runtime::watch::WatchReceiver as _;

use crate::node::Raft;
use crate::record::{decode_versioned, encode_versioned};
use crate::runtime::watch;
use crate::types::Vote;
use crate::wire::kind;
use crate::writer::Writer;
use crate::{NodeId, ROUND_TRIP_MAX, Status, Transport};

/// Set while this node leads without a quorum.
#[derive(Clone, Default)]
pub(crate) struct QuorumState(Arc<Mutex<Option<QuorumLoss>>>);

#[derive(PartialEq)]
struct QuorumLoss {
    /// It says nothing about a later term.
    vote: Vote,
    /// Set if not even a quorum responds.
    unreachable: Vec<NodeId>,
    /// Whether the other nodes might do better without this leader.
    stops_appends: bool,
}

impl QuorumState {
    pub(crate) fn stops_appends_of(&self, vote: &Vote) -> bool {
        let loss = self.lock();
        loss.as_ref()
            .is_some_and(|it| it.vote == *vote && it.stops_appends)
    }

    /// See [`Status::unreachable`].
    pub(crate) fn unreachable(&self, vote: &Vote) -> Vec<NodeId> {
        let loss = self.lock();
        let loss = loss.as_ref().filter(|it| it.vote == *vote);
        loss.map(|it| it.unreachable.clone()).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Option<QuorumLoss>> {
        self.0.lock().expect("no holder of this lock panics")
    }
}

pub(crate) struct CheckQuorum {
    pub(crate) node_id: NodeId,
    pub(crate) raft: Raft,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) writer: Writer,
    pub(crate) state: QuorumState,
    /// Changes with the term and the leader.
    pub(crate) leader: watch::Receiver<Status>,
    /// False while the group is quiescent.
    pub(crate) timers_run: watch::Receiver<bool>,
    pub(crate) heartbeat: Duration,
    /// Of one message.
    pub(crate) timeout: Duration,
}

impl CheckQuorum {
    /// Runs until it is aborted.
    pub(crate) async fn run(self) {
        join(self.send_heartbeats(), self.check()).await;
    }

    /// openraft's own interval is also its timeout for the response, so it is set to the latter.
    async fn send_heartbeats(&self) {
        while self.until_active().await && self.raft.trigger().heartbeat().await.is_ok() {
            tokio::time::sleep(self.heartbeat).await;
        }
    }

    /// Waits until this node leads a group that is not quiescent. False if it has stopped.
    async fn until_active(&self) -> bool {
        let (mut leader, mut timers_run) = (self.leader.clone(), self.timers_run.clone());
        leader.wait_for(Status::is_leader).await.is_ok()
            && timers_run.wait_for(|it| *it).await.is_ok()
    }

    async fn check(&self) {
        let acknowledgements = || {
            let metrics = self.raft.metrics();
            metrics
                .borrow_watched()
                .heartbeat
                .clone()
                .unwrap_or_default()
        };
        while self.until_active().await {
            let before = acknowledgements();
            let has_quorum = self.state.lock().is_none();
            tokio::time::sleep(if has_quorum {
                self.timeout
            } else {
                self.heartbeat
            })
            .await;
            let after = acknowledgements();
            let metrics = self.raft.metrics().borrow_watched().clone();
            let voters = metrics.membership_config.membership().get_joint_config();
            let is_acknowledged = is_quorum(voters, |node| match node == self.node_id {
                true => !self.writer.is_full(),
                false => before.get(&node) != after.get(&node),
            });
            let is_active = metrics.state.is_leader() && *self.timers_run.borrow();
            let loss = match is_active && !is_acknowledged {
                true => self.probe(metrics.vote, voters).await,
                false => None,
            };
            let mut state = self.state.lock();
            if let Some(new) = loss
                .as_ref()
                .filter(|it| *state != loss && !it.unreachable.is_empty())
            {
                warn_of_unreachable(self.node_id, &new.unreachable);
            }
            *state = loss;
        }
    }

    /// `None` if a quorum can take entries, and its disks are only slow.
    async fn probe(&self, vote: Vote, voters: &[BTreeSet<NodeId>]) -> Option<QuorumLoss> {
        let nodes: BTreeSet<NodeId> = voters.iter().flatten().copied().collect();
        let probes = nodes.iter().map(|node| self.can_append(*node));
        let can_append: BTreeMap<_, _> =
            nodes.iter().copied().zip(join_all(probes).await).collect();
        if is_quorum(voters, |node| can_append[&node] == Some(true)) {
            return None;
        }
        let responds = |node| can_append[&node].is_some();
        Some(QuorumLoss {
            vote,
            unreachable: match is_quorum(voters, responds) {
                true => Vec::new(),
                false => nodes.into_iter().filter(|node| !responds(*node)).collect(),
            },
            stops_appends: is_quorum(voters, |node| {
                node != self.node_id && can_append[&node] != Some(false)
            }),
        })
    }

    /// `None` if the node does not respond in time.
    async fn can_append(&self, node: NodeId) -> Option<bool> {
        if node == self.node_id {
            return Some(!self.writer.is_full());
        }
        // A link that is barely fast enough for a probe would lose most heartbeats.
        let (payload, timeout) = (encode_versioned(&()).into(), self.timeout * 15 / 16);
        let call = self.transport.call(node, kind::PROBE, payload, timeout);
        let response = tokio::time::timeout(timeout, call).await.ok()?.ok()?;
        decode_versioned(&response).ok()
    }
}

/// While the members change, the old and the new voters each need a majority.
fn is_quorum(voters: &[BTreeSet<NodeId>], counts: impl Fn(NodeId) -> bool) -> bool {
    let is_majority =
        |set: &BTreeSet<NodeId>| 2 * set.iter().filter(|it| counts(**it)).count() > set.len();
    voters.iter().all(is_majority)
}

pub(crate) fn warn_of_unreachable(node: NodeId, unreachable: &[NodeId]) {
    tracing::warn!(
        node,
        ?unreachable,
        "no majority responds: these nodes are down or cut off, or a round trip to them takes \
         longer than the limit of {ROUND_TRIP_MAX:?}"
    );
}
