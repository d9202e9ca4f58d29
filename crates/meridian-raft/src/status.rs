//! What a node knows of its group.

use crate::{GroupId, NodeId};

/// A node's picture of its group. Indexes count entries of the log from 0, which is always the
/// initial membership: no entry of the machine has index 0, and 0 also says "nothing yet".
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    pub node_id: NodeId,
    /// The term this node is in.
    pub term: u64,
    /// Who leads, as far as this node knows. A leader is named by term *and* node: within one
    /// term a second candidate may supersede the first.
    pub leader: Option<NodeId>,
    /// Index of the last entry in this node's log.
    pub last_log: u64,
    /// Index of the last entry known to be committed.
    pub committed: u64,
    /// Index of the last entry applied to the machine.
    pub applied: u64,
    /// Index of the last entry covered by this node's snapshot.
    pub snapshot: Option<u64>,
    /// Index of the last entry removed from the front of the log.
    pub purged: Option<u64>,
    /// Bytes of all entries in the log.
    pub log_bytes: u64,
    /// How often the log was made durable since the node started.
    pub syncs: u64,
    /// Whether writes wait until there is room on the disk.
    pub disk_full: bool,
    /// Empty unless this node leads and no majority responds to it. Then the voters that do not. Only
    /// [`Node::status`](crate::Node::status) has the current value.
    pub unreachable: Vec<NodeId>,
    /// `None` while the node has no data.
    pub group: Option<GroupId>,
    /// The nodes of another group that keep this one from serving: they are most of its voters, or
    /// half and their group is no smaller, or their group is larger and has this node as a member.
    pub excluded_by: Vec<NodeId>,
    /// Why the node's Raft core or disk has failed for good, if it has. Only a restart helps.
    pub fatal: Option<String>,
}

impl Status {
    /// Whether this node takes itself for the leader. A deposed leader may still do so for a
    /// moment; [`Node::read_index`](crate::Node::read_index) confirms.
    pub fn is_leader(&self) -> bool {
        self.leader == Some(self.node_id)
    }
}
