//! The leader's side of a change of members. The Raft crate refuses changes that are not safe.

use std::time::Duration;

use meridian_proto::node::v1::change_member_request::Change;
use meridian_proto::node::v1::{ChangeMemberRequest, ChangeMemberResponse};
use meridian_raft::MembershipError;
use tokio::time::timeout;
use tonic::Status;

use crate::members::survey::describe;
use crate::members::{exchange, follow};
use crate::state::raft_node::RaftNode;
use crate::topology::addresses::NodeAddress;
use crate::topology::limits::check_node_count;
use crate::topology::members::RegionMembers;

/// A new node has to copy all data of the region in this time.
const CHANGE_WITHIN: Duration = Duration::from_secs(300);

/// How long to wait until a new member knows that it is one.
const NOTICED_WITHIN: Duration = Duration::from_secs(2);

const ASK_AGAIN: Duration = Duration::from_millis(20);

/// Makes the change, or names the leader.
///
/// # Errors
/// `FailedPrecondition` if the change is refused, and other codes if it has to be repeated.
pub async fn change(
    node: &RaftNode,
    request: ChangeMemberRequest,
) -> Result<ChangeMemberResponse, Status> {
    let (id, group, before) = (request.id, &node.group, node.group.membership());
    let change = request.change;
    let change = change.ok_or_else(|| Status::invalid_argument("the change is missing"))?;
    let changing = match change.clone() {
        Change::Add(address) => {
            if node.is_leader() && before.role(id).is_none() {
                let checked = check_node_count(before.nodes().count() as u64 + 1);
                checked.map_err(|why| Status::failed_precondition(why.to_string()))?;
            }
            group.add_member(id, address)
        }
        // Also on a follower: it may need the new address to elect a leader.
        Change::Update(address) => group.set_member_address(id, address),
        Change::Remove(_) => group.remove_member(id),
    };
    let changed = match timeout(CHANGE_WITHIN, changing).await {
        Ok(Ok(index)) => index != before.index,
        Ok(Err(MembershipError::NotLeader { leader })) => {
            let address = leader.and_then(|id| node.directory.address(&node.region, id));
            return Ok(ChangeMemberResponse {
                leader_address: Some(address.unwrap_or_default()),
                ..Default::default()
            });
        }
        Ok(Err(error)) => return Err(refusal(&error)),
        Err(_) => {
            let why = "it is not complete yet: run the command again to continue it";
            return Err(Status::deadline_exceeded(why));
        }
    };
    follow::update(node);
    if let Change::Add(peer_address) = change {
        let added = NodeAddress { id, peer_address };
        let _ = timeout(NOTICED_WITHIN, until_serving(node, &added)).await;
    }
    exchange::announce(node).await;
    if changed {
        let voters = group.membership().voters;
        tracing::info!(region = %node.region, node = id, ?voters, "changed a member");
    }
    let members = node.directory.members(&node.region);
    Ok(ChangeMemberResponse {
        leader_address: None,
        changed,
        members: members.map(RegionMembers::into_proto),
    })
}

/// So that a client can use the node as soon as the command has returned.
async fn until_serving(leader: &RaftNode, added: &NodeAddress) {
    loop {
        let answer = describe(&leader.directory, added).await;
        if answer.is_some_and(|it| it.problem.is_none()) {
            return;
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
}

fn refusal(error: &MembershipError) -> Status {
    match error {
        MembershipError::InProgress => Status::aborted(error.to_string()),
        MembershipError::Unknown(_) => Status::unavailable(error.to_string()),
        _ => Status::failed_precondition(error.to_string()),
    }
}
