//! Which group this node belongs to, and which of its peers belong to another.
//!
//! Two groups never exchange votes or entries. A mismatch does not say which of them the operator
//! wants, so a node stops serving only if the other side is at least as large.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use crate::engine::Change;
use crate::envelope::Envelope;
use crate::log_store::Log;
use crate::node::Raft;
use crate::runtime::watch;
use crate::types::Data;
use crate::wire::kind;
use crate::writer::{Waiter, Writer};
use crate::{GroupConfig, GroupId, NodeId, Status, exclusion_file};

const RETRY_PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Identity {
    directory: Option<PathBuf>,
    node_id: NodeId,
    log: Log,
    writer: Writer,
    state: Mutex<State>,
    /// Held while the ID is written, so that no entry of the group reaches the disk before it.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct State {
    /// In effect from the first entry of a leader on. Until then, a founder can still find out
    /// that its group exists.
    stored: Option<GroupId>,
    current: Option<GroupId>,
    voters: BTreeSet<NodeId>,
    /// Peers whose last message was from another group, with its number of voters.
    mismatched: BTreeMap<NodeId, usize>,
    /// A node of a larger group that has this node as a member.
    claimed_by: Option<NodeId>,
}

impl Identity {
    pub(crate) fn new(
        config: &GroupConfig,
        stored: Option<GroupId>,
        claimed_by: Option<NodeId>,
        log: Log,
        writer: Writer,
    ) -> Self {
        Identity {
            directory: config.directory.clone(),
            node_id: config.node_id,
            log,
            writer,
            state: Mutex::new(State {
                stored,
                claimed_by,
                ..State::default()
            }),
            writing: tokio::sync::Mutex::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock().expect("no holder of this lock panics");
        if state.current.is_none() && self.log.last().is_some_and(|it| it.index > 0) {
            state.current = Some(state.stored.unwrap_or(GroupId::UPGRADED));
        }
        state
    }

    pub(crate) fn id(&self) -> Option<GroupId> {
        self.state().current
    }

    pub(crate) fn set_voters(&self, voters: &BTreeSet<NodeId>) {
        self.state().voters.clone_from(voters);
    }

    pub(crate) fn envelope(&self) -> Envelope {
        let state = self.state();
        Envelope {
            sender: self.node_id,
            group: state.current,
            voters: state.voters.len(),
        }
    }

    /// Whether a message is from this group, or either node has none yet.
    pub(crate) fn accepts(&self, message: Envelope) -> bool {
        let mut state = self.state();
        let ids = state.current.zip(message.group);
        let Some((own, other)) = ids.filter(|(own, other)| !own.matches(*other)) else {
            state.mismatched.remove(&message.sender);
            return true;
        };
        if state
            .mismatched
            .insert(message.sender, message.voters)
            .is_none()
        {
            let (node, peer) = (self.node_id, message.sender);
            tracing::error!(node, peer, %own, %other, "rejected a node of another Raft group");
        }
        false
    }

    /// Notes a request from another group. If that group is larger and has this node as a member,
    /// the node must not serve again just because the group is cut off.
    pub(crate) fn note_claim(&self, message: Envelope, kind: u32) {
        let mut state = self.state();
        let is_claim = match kind {
            kind::APPEND | kind::HEARTBEAT | kind::SNAPSHOT => true,
            kind::MEMBERS => false,
            // A restore is deliberate, and a leftover node without a majority must not undo it.
            _ => state.current.is_some_and(GroupId::is_new),
        };
        let is_larger =
            !state.voters.contains(&message.sender) && message.voters > state.voters.len();
        if !is_claim || !is_larger || state.claimed_by.is_some() {
            return;
        }
        state.claimed_by = Some(message.sender);
        drop(state);
        if let Some(directory) = &self.directory
            && let Err(error) = exclusion_file::write(directory, message.sender)
        {
            tracing::warn!(%error, "cannot store the exclusion in {}", directory.display());
        }
    }

    /// See [`Status::excluded_by`].
    pub(crate) fn excluded_by(&self) -> Vec<NodeId> {
        let state = self.state();
        let size = state.voters.len();
        let others = || {
            state
                .mismatched
                .iter()
                .filter(|(it, _)| state.voters.contains(it))
        };
        let loses_a_tie = others().any(|(_, other_size)| *other_size >= size);
        match 2 * others().count() + usize::from(loses_a_tie) > size {
            true => others().map(|(node, _)| *node).collect(),
            false => state.claimed_by.into_iter().collect(),
        }
    }

    /// Draws the ID of the group that this node is about to found. It reaches the disk before the
    /// node's first vote, and so before any other node hears of it.
    pub(crate) async fn create(&self, config: &GroupConfig) -> io::Result<()> {
        let id = GroupId::new(config.random);
        self.writer.write(Change::Group(id), Waiter::Nobody).await?;
        let mut state = self.state();
        state.stored = Some(id);
        if config.members.len() == 1 {
            state.current = Some(id);
        }
        Ok(())
    }

    /// Joins the group of a leader, or learns its nonce. False if this node is in another group.
    pub(crate) async fn adopt(&self, id: GroupId) -> io::Result<bool> {
        let _writing = self.writing.lock().await;
        let own = self.id();
        if let Some(own) = own
            && (!own.matches(id) || own.nonce.is_some() || id.nonce.is_none())
        {
            return Ok(own.matches(id));
        }
        match own {
            // The entries that follow it make it durable.
            None => self.writer.write(Change::Group(id), Waiter::Nobody).await?,
            // A snapshot may replace the entry with the nonce.
            Some(_) => self.writer.write_durably(Change::Group(id)).await?,
        }
        self.state().current = Some(id);
        Ok(true)
    }

    /// Proposes a nonce while this node leads a group that has none. The first one in the log counts.
    pub(crate) async fn agree_on_nonce(
        self: Arc<Self>,
        raft: Raft,
        mut status: watch::Receiver<Status>,
        random: u64,
    ) {
        while status.wait_for(Status::is_leader).await.is_ok() {
            match self.id() {
                Some(GroupId { nonce: Some(_), .. }) => return,
                Some(GroupId { origin, .. }) => {
                    let nonce = Some(NonZeroU64::MIN | random);
                    // After an error, the next round or the next leader tries again.
                    drop(
                        raft.client_write(Data::Group(GroupId { origin, nonce }))
                            .await,
                    );
                }
                None => {}
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
