//! One node of a region's Raft group: its state, its leader, and proposals.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use meridian_kms::{Change, CommitResult, Entry, Region, RegionName, Timestamp};
use meridian_raft::{Group, NodeId, ProposeError, ROUND_TRIP_MAX, Status};
use meridian_serving::{Leader, Member, NotCommitted, Views as _, barrier, time_limits};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::faults::active_faults::ActiveFaults;
use crate::faults::messages::{Delivery, MessageFailure};
use crate::peers::directory::Directory;
use crate::peers::link_errors::LinkErrors;
use crate::peers::request_site::RequestSite;
use crate::state::region_states::RegionStates;
use crate::state::view::View;
use crate::time::pending_work::{Dependencies, WorkGuard};
use crate::topology::node_name::node_name;

/// How long to wait for the leader's read index. That takes up to three round trips: the request's
/// own, the heartbeat in flight, and a new one.
pub const ASK_TIMEOUT: Duration = ROUND_TRIP_MAX.saturating_mul(4);

/// How long a node may take to lead in place of another.
const HAND_OVER_WITHIN: Duration = Duration::from_secs(1);

/// A running node. It holds no secrets and serves no clients.
pub struct RaftNode {
    pub region: RegionName,
    pub id: NodeId,
    pub group: Arc<Group<CommitResult>>,
    /// The state that reads see.
    pub view: View,
    /// The addresses of the other nodes.
    pub directory: Arc<Directory>,
    pub faults: ActiveFaults,
    pub link_errors: LinkErrors,
    status: watch::Receiver<Status>,
    pub states: Arc<RegionStates>,
    /// After a restart a node applies its log again. Until it has, its state can be older than
    /// responses that it gave before.
    caught_up: AtomicBool,
    /// Random, so that it differs between starts.
    start_id: u32,
}

impl RaftNode {
    pub fn new(
        group: Group<CommitResult>,
        view: View,
        directory: Arc<Directory>,
        faults: ActiveFaults,
        states: Arc<RegionStates>,
    ) -> RaftNode {
        RaftNode {
            region: view.applied().name().clone(),
            id: group.status().node_id,
            status: group.leader_watch(),
            group: Arc::new(group),
            view,
            directory,
            faults,
            states,
            link_errors: LinkErrors::default(),
            caught_up: AtomicBool::new(false),
            start_id: rand::random(),
        }
    }

    pub fn site(&self) -> RequestSite {
        RequestSite {
            region: self.region.clone(),
            node: Some(self.id),
            directory: self.directory.clone(),
            faults: self.faults.clone(),
        }
    }

    /// Follows the term and the leader. The log indexes in it are not kept current.
    pub fn watch_status(&self) -> watch::Receiver<Status> {
        self.status.clone()
    }

    /// The leader that this node knows now, and its term.
    pub fn known_leader(&self) -> Option<(NodeId, u64)> {
        let status = self.status.borrow();
        status.leader.map(|leader| (leader, status.term))
    }

    /// True while this node leads its region's group.
    pub fn is_leader(&self) -> bool {
        self.status.borrow().is_leader()
    }

    /// The term in which this node leads, as far as it knows.
    pub fn leads_in_term(&self) -> Option<u64> {
        let status = self.status.borrow();
        status.is_leader().then_some(status.term)
    }

    /// The time in the region, as this node believes.
    pub fn now(&self, region: &Region) -> Timestamp {
        self.view.clock().now(region)
    }

    /// The region with what KMS and STS have heard from IAM, which a fault can let take a while.
    pub fn heard<'a>(&self, region: &'a Region) -> Cow<'a, Region> {
        let lag_ms = self.faults.principals_lag_ms(self.region.as_str(), self.id);
        match lag_ms {
            None => Cow::Borrowed(region),
            Some(lag_ms) => {
                let older = self.view.of_ms_ago(lag_ms);
                Cow::Owned(region.clone().with_accounts_of(&older))
            }
        }
    }

    /// Whether a fault hides a change of IAM from this node.
    pub fn has_stale_principals(&self) -> bool {
        let newest = self.view.applied();
        matches!(self.heard(&newest), Cow::Owned(heard) if heard.accounts() != newest.accounts())
    }

    /// Waits while a fault pauses this node.
    pub async fn resumed(&self) {
        self.faults.resumed(self.region.as_str(), self.id).await;
    }

    /// Asks another node of the region, over a link that may have faults. If there is no answer,
    /// the question may still have arrived.
    pub async fn ask_node<T, E>(
        &self,
        node: NodeId,
        timeout: Duration,
        send: impl Fn() -> BoxFuture<'static, Result<T, E>> + Send + Sync + 'static,
    ) -> Result<T, MessageFailure<E>>
    where
        T: Send + 'static,
        E: Send + 'static,
    {
        let from = node_name(&self.region, self.id);
        let to = node_name(&self.region, node);
        let once = Delivery::AtMostOnce;
        self.faults
            .over((&from, &to), 0, once, |_| timeout, send)
            .await
    }

    /// Whether this node's state is as new as every answer that it gave before it started.
    pub fn has_caught_up(&self) -> bool {
        self.caught_up.load(Ordering::Acquire)
    }

    /// Proposes a change with this node's clock. Returns the log index and the
    /// agreed answer.
    pub async fn propose(&self, change: Change) -> Result<(u64, CommitResult), NotCommitted> {
        let _work = self.begin_work();
        self.propose_entry(self.entry(change)).await
    }

    /// Keeps time from jumping, unless a fault stops this node.
    pub fn begin_work(&self) -> WorkGuard {
        self.faults.clock.work().begin_with(Dependencies {
            node: Some((self.region.clone(), self.id)),
            peer: None,
        })
    }

    /// Encodes a change as a log entry with this node's time.
    pub fn entry(&self, change: Change) -> Bytes {
        let skipped_ms = Some(self.faults.clock.skipped_ms()).filter(|ms| *ms != 0);
        let at = self.now(&self.view.applied());
        // Terms begin again where a backup was made, but in another process.
        let term = self.status.borrow().term;
        let leader = self.start_id.wrapping_add(term as u32);
        let entry = Entry {
            skipped_ms,
            ..Entry::new(at, leader, change)
        };
        Bytes::from(entry.encode())
    }

    /// Proposes the result of [`RaftNode::entry`].
    pub async fn propose_entry(&self, entry: Bytes) -> Result<(u64, CommitResult), NotCommitted> {
        self.resumed().await;
        if !self.view.clock().is_agreed() {
            return Err(NotCommitted::NotLeader);
        }
        match tokio::time::timeout(time_limits::PROPOSAL, self.group.propose(entry)).await {
            Ok(Ok(answered)) => Ok(answered),
            Ok(Err(ProposeError::NotLeader { .. })) => Err(NotCommitted::NotLeader),
            Ok(Err(ProposeError::Unknown(why))) => Err(NotCommitted::Unknown(why)),
            Ok(Err(ProposeError::Stopped)) => Err(NotCommitted::Unknown("node stopped".into())),
            Err(_) => Err(NotCommitted::Unknown(
                "timed out waiting for a quorum".into(),
            )),
        }
    }

    /// Has another node lead, if this one does.
    pub async fn hand_over(&self) {
        for node in self.directory.nodes(&self.region) {
            if !self.is_leader() || node.id == self.id {
                continue;
            }
            if self.group.transfer_leadership(node.id).await.is_ok() {
                let mut status = self.status.clone();
                let other = status.wait_for(|it| it.leader.is_some_and(|it| it != self.id));
                // If it does not take over, the next one may.
                let _ = tokio::time::timeout(HAND_OVER_WITHIN, other).await;
            }
        }
    }

    /// The leader, waiting for one until the deadline.
    pub async fn leader(&self, deadline: Instant) -> Option<NodeId> {
        let mut status = self.status.clone();
        let known = status.wait_for(|status| status.leader.is_some());
        match tokio::time::timeout_at(deadline, known).await {
            Ok(Ok(status)) => status.leader,
            Ok(Err(_)) | Err(_) => None,
        }
    }

    /// Waits until this node has applied every write that was answered before this call. False if
    /// no leader answered in time.
    pub async fn barrier(&self) -> bool {
        barrier(&LeaderLookup::new(self)).await
    }

    /// The last index of the leader's log, after a majority has confirmed that it leads.
    pub async fn read_index(&self, deadline: Instant) -> Option<u64> {
        match self.leader(deadline).await? {
            leader if leader == self.id => {
                // A core that waits for its disk has no timeout of its own.
                tokio::time::timeout_at(deadline, self.group.read_index())
                    .await
                    .ok()?
                    .ok()
            }
            leader => self.ask_read_index(leader, deadline).await,
        }
    }

    /// Waits until this node has applied the log up to there.
    pub async fn wait_applied(&self, index: u64, timeout: Duration) -> bool {
        let applied = self.group.wait_applied(index, timeout).await;
        if applied && index > 0 && !self.has_caught_up() {
            // The leader named this index after the start, so everything that this node showed
            // before is older.
            self.caught_up.store(true, Ordering::Release);
            self.states.has_caught_up(&self.region);
            self.faults
                .lasting
                .node_recovered(self.region.as_str(), self.id);
        }
        applied
    }

    async fn ask_read_index(&self, leader: NodeId, deadline: Instant) -> Option<u64> {
        use meridian_proto::node::v1::{ReadIndexRequest, read_index_response::Result as Answer};
        let address = self.directory.address(&self.region, leader)?;
        let client = self.directory.client(&address).ok()?;
        let left = deadline.saturating_duration_since(Instant::now());
        let group = self.group.group_tag();
        let asked = self.ask_node(leader, left.min(ASK_TIMEOUT), move || {
            let (mut client, group) = (client.clone(), group.clone());
            Box::pin(async move { client.read_index(ReadIndexRequest { group }).await })
        });
        let mut status = self.status.clone();
        let answer = tokio::select! {
            answer = asked => answer.ok()?,
            _ = status.wait_for(|it| it.leader != Some(leader)) => return None,
        };
        match answer.into_inner().result? {
            Answer::Index(index) => Some(index),
            Answer::LeaderAddress(_) => None,
        }
    }

    /// Waits a moment, or until the group has another leader or term.
    pub async fn pause(&self, deadline: Instant) {
        const PAUSE: Duration = Duration::from_millis(20);
        let until = deadline.min(Instant::now() + PAUSE);
        let mut status = self.status.clone();
        let known = {
            let status = status.borrow();
            (status.term, status.leader)
        };
        let other = status.wait_for(|status| (status.term, status.leader) != known);
        let has_stopped = matches!(tokio::time::timeout_at(until, other).await, Ok(Err(_)));
        if has_stopped {
            // The node has stopped, so nothing changes any more.
            tokio::time::sleep_until(until).await;
        }
    }
}

/// Finds the leader for one request, until a deadline.
pub struct LeaderLookup<'a> {
    node: &'a RaftNode,
    deadline: Instant,
}

impl<'a> LeaderLookup<'a> {
    /// For as long as a node may look for a leader.
    pub fn new(node: &'a RaftNode) -> LeaderLookup<'a> {
        LeaderLookup {
            node,
            deadline: Instant::now() + time_limits::LEADER,
        }
    }
}

impl Member for LeaderLookup<'_> {
    async fn leader(&self) -> Option<Leader> {
        let leader = self.node.leader(self.deadline).await?;
        Some(match leader == self.node.id {
            true => Leader::Here,
            false => Leader::Elsewhere,
        })
    }

    async fn read_index(&self) -> Option<u64> {
        self.node.read_index(self.deadline).await
    }

    async fn applied(&self, index: u64) -> bool {
        self.node.wait_applied(index, time_limits::LEADER).await
    }

    async fn look_again(&self) -> bool {
        self.node.pause(self.deadline).await;
        Instant::now() < self.deadline
    }
}
