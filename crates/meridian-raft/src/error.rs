//! How a call on a [`Group`](crate::Group) can fail, and whether anything may have happened.

use std::collections::BTreeSet;

use crate::NodeId;

/// Why a proposal brought no outcome.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProposeError {
    /// Definite: this node does not lead, and nothing was proposed.
    #[error("not the leader")]
    NotLeader {
        /// Who leads, as far as this node knows.
        leader: Option<NodeId>,
    },
    /// Unknown: the entry may still commit, or never. Leadership was lost, or the node failed,
    /// while the proposal waited.
    #[error("the outcome is unknown: {0}")]
    Unknown(String),
    /// Definite: the group has been stopped, and nothing was proposed.
    #[error("stopped")]
    Stopped,
}

/// Why leadership could not be confirmed for a read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// This node does not lead.
    #[error("not the leader")]
    NotLeader {
        /// Who leads, as far as this node knows.
        leader: Option<NodeId>,
    },
    /// No majority confirmed the leadership in time.
    #[error("cannot confirm the leadership with a quorum: {0}")]
    NoQuorum(String),
    /// The group has been stopped or has failed.
    #[error("stopped")]
    Stopped,
}

/// Why a message of a peer was not answered.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HandleError {
    /// The message is not one this version understands.
    #[error("malformed message, or one from another version: {0}")]
    Malformed(String),
    /// This node could not carry it out, e.g. a chunk of a snapshot out of order.
    #[error("{0}")]
    Failed(String),
    /// The group has been stopped or has failed.
    #[error("stopped")]
    Stopped,
}

/// Why leadership was not handed over.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    /// This node does not lead.
    #[error("not the leader")]
    NotLeader {
        /// Who leads, as far as this node knows.
        leader: Option<NodeId>,
    },
    /// The target is not a member of the group.
    #[error("node {0} is not a member")]
    NotMember(NodeId),
    /// The group has been stopped or has failed.
    #[error("stopped")]
    Stopped,
}

/// Why the members of a group are not as wanted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembershipError {
    /// This node does not lead.
    #[error("not the leader")]
    NotLeader {
        /// Who leads, as far as this node knows.
        leader: Option<NodeId>,
    },
    /// Another change has not been completed.
    #[error("a membership change is already in progress")]
    InProgress,
    /// The group cannot have these members, e.g. none.
    #[error("{0}")]
    Refused(String),
    /// Unknown: leadership was lost, or the node failed, in the middle.
    #[error("the outcome is unknown: {0}")]
    Unknown(String),
    /// Too few of the voters, before or after the change, are able to vote.
    #[error(
        "the change needs a majority of {}, but {} cannot be reached or must still catch up; \
         start the nodes that are down, or remove them first if the others are a majority",
        list(.voters),
        list(.silent)
    )]
    NoMajority {
        voters: BTreeSet<NodeId>,
        /// Those of them that do not answer or are still catching up.
        silent: BTreeSet<NodeId>,
    },
    /// A group cannot do without voters.
    #[error("node {0} is the last voter; add another node first")]
    LastVoter(NodeId),
    /// The node whose address was to change is not a member.
    #[error("node {0} is not a member; add it first")]
    NotMember(NodeId),
    /// The node to be added is a voter with another address.
    #[error("node {node} is already a member at {address}; change its address instead")]
    AlreadyMember { node: NodeId, address: String },
    /// Another member has the address, or another node answers there.
    #[error("{address} is the address of node {by}")]
    AddressInUse { address: String, by: NodeId },
    /// The new or moved node does not answer.
    #[error("node {node} does not answer at {address} ({reason}); it must be running there")]
    Unreachable {
        node: NodeId,
        address: String,
        reason: String,
    },
    /// The new or moved node has a log that is not this group's.
    #[error(
        "node {0} has data of its own; stop it, empty its data directory, and start it with \
         `joins` set to true"
    )]
    HasOtherData(NodeId),
    /// The node could not read the log entry of the change.
    #[error("node {0} runs a release that cannot change members; upgrade it first")]
    OldRelease(NodeId),
}

/// "node 1", or "nodes 1, 2, 3".
fn list(nodes: &BTreeSet<NodeId>) -> String {
    let ids: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
    let plural = if ids.len() == 1 { "" } else { "s" };
    format!("node{plural} {}", ids.join(", "))
}
