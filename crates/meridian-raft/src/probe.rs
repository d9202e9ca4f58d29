//! Asks the voters whether they can take entries. A probe writes nothing and renews no lease.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};

use crate::catch_up::CatchUp;
use crate::disk_check::DiskCheck;
use crate::record::{decode_versioned, encode_versioned};
use crate::wire::kind;
use crate::{NodeId, Transport, TransportError};

/// Whether a member can take entries, as seen from one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MemberState {
    Ready,
    OtherGroup,
    DiskFull,
    DiskFailing,
    DiskStalled,
    /// It has lost its log, and is not filled yet.
    CatchingUp,
    /// It refuses connections, or is stopping.
    Down,
    NoResponse,
}

impl MemberState {
    pub(crate) fn responds(self) -> bool {
        !matches!(self, Self::Down | Self::NoResponse | Self::OtherGroup)
    }
}

/// The states of all voters, of whom too few are ready.
pub type NoQuorum = BTreeMap<NodeId, MemberState>;

#[derive(Clone)]
pub(crate) struct Prober {
    pub(crate) node_id: NodeId,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) disk: DiskCheck,
    pub(crate) catch_up: Arc<CatchUp>,
    /// Of a heartbeat.
    pub(crate) timeout: Duration,
}

impl Prober {
    pub(crate) fn own_state(&self) -> MemberState {
        match self.disk.state() {
            MemberState::Ready if self.catch_up.is_behind() => MemberState::CatchingUp,
            state => state,
        }
    }

    /// Returns as soon as a quorum is ready.
    pub(crate) async fn probe(&self, voters: &[BTreeSet<NodeId>]) -> Result<(), NoQuorum> {
        let nodes: BTreeSet<NodeId> = voters.iter().flatten().copied().collect();
        let probes = nodes.into_iter().map(|node| self.probe_one(node));
        let mut probes: FuturesUnordered<_> = probes.collect();
        let mut states = BTreeMap::new();
        while let Some((node, state)) = probes.next().await {
            states.insert(node, state);
            if is_quorum(voters, |it| states.get(&it) == Some(&MemberState::Ready)) {
                return Ok(());
            }
        }
        Err(states)
    }

    /// The result of [`Prober::probe`] at a peer, if it responds.
    pub(crate) async fn peer_has_quorum(
        &self,
        peer: NodeId,
        voters: &[BTreeSet<NodeId>],
    ) -> Option<bool> {
        let (payload, timeout) = (encode_versioned(&voters).into(), self.timeout * 2);
        let call = self
            .transport
            .call(peer, kind::PROBE_QUORUM, payload, timeout);
        decode_versioned(&tokio::time::timeout(timeout, call).await.ok()?.ok()?).ok()
    }

    async fn probe_one(&self, node: NodeId) -> (NodeId, MemberState) {
        if node == self.node_id {
            return (node, self.own_state());
        }
        // A link that is barely fast enough for a probe would lose most heartbeats.
        let (payload, timeout) = (encode_versioned(&()).into(), self.timeout * 15 / 16);
        let call = self.transport.call(node, kind::PROBE, payload, timeout);
        let state = match tokio::time::timeout(timeout, call).await {
            Ok(Ok(response)) => decode_versioned(&response).unwrap_or(MemberState::Down),
            Ok(Err(TransportError::OtherGroup)) => MemberState::OtherGroup,
            Ok(Err(TransportError::Timeout)) | Err(_) => MemberState::NoResponse,
            Ok(Err(_)) => MemberState::Down,
        };
        (node, state)
    }
}

/// While the members change, the old and the new voters each need a majority.
pub(crate) fn is_quorum(voters: &[BTreeSet<NodeId>], counts: impl Fn(NodeId) -> bool) -> bool {
    let is_majority =
        |set: &BTreeSet<NodeId>| 2 * set.iter().filter(|it| counts(**it)).count() > set.len();
    voters.iter().all(is_majority)
}
