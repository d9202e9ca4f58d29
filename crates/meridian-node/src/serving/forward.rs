//! Forwards a client's call from a follower to its leader.

use std::time::Duration;

use meridian_api::CallError;
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Request};
use meridian_proto::node::v1::StatusRequest;
use meridian_raft::NodeId;
use meridian_serving::{Attempt, time_limits};

use crate::faults::messages::MessageFailure;
use crate::peers::forwarded::{decode, decode_query, is_refused, message, query_message};
use crate::peers::remote_kms::send;
use crate::state::raft_node::RaftNode;

/// How long a former leader may take to show that it lives.
const HANGS_AFTER: Duration = Duration::from_secs(1);

/// Hands a write to the leader of this node's region.
pub async fn to_leader(
    node: &RaftNode,
    leader: NodeId,
    caller: &Caller,
    request: &Request,
) -> Attempt {
    let Some(address) = node.directory.address(&node.region, leader) else {
        return Attempt::NotLeader;
    };
    let operation = request.operation();
    let mut message = message(
        &node.region,
        caller,
        operation.name(),
        request.encode_proto(),
        true,
    );
    message.group = node.group.group_tag();
    let (directory, to) = (node.directory.clone(), address.clone());
    let asked = node.ask_node(leader, time_limits::FORWARDED, move || {
        let (directory, to) = (directory.clone(), to.clone());
        let message = message.clone();
        Box::pin(async move { send(&directory, &to, message).await })
    });
    let answer = tokio::select! {
        answer = asked => answer.map_err(|lost| match lost {
            MessageFailure::Failed(error) => error,
            MessageFailure::OnTheWay => CallError::Timeout { definite: false },
        }),
        () = deposed(node, leader, &address) => Err(CallError::Timeout { definite: false }),
    };
    match answer {
        Ok(answer) if is_refused(&answer) => Attempt::NotLeader,
        Ok(answer) => Attempt::Answered(answer.applied_index, decode(operation, answer.result)),
        Err(error) if error.is_definite() => Attempt::NotLeader,
        Err(error) => Attempt::Answered(0, Err(error)),
    }
}

/// Waits until the region has another leader, and the old one hangs. One that lives still answers
/// the writes that it was handed.
async fn deposed(node: &RaftNode, leader: NodeId, address: &str) {
    let mut status = node.watch_status();
    let other = status.wait_for(|status| status.leader.is_some_and(|it| it != leader));
    if other.await.is_err() {
        // The node has stopped.
        std::future::pending().await
    }
    while let Ok(client) = node.directory.client(address) {
        let asked = node.ask_node(leader, HANGS_AFTER, move || {
            let mut client = client.clone();
            Box::pin(async move { client.status(StatusRequest {}).await })
        });
        if let Err(MessageFailure::OnTheWay) = asked.await {
            return;
        }
        tokio::time::sleep(time_limits::LOOK_AGAIN).await;
    }
}

/// Hands a call of IAM to the leader of this node's region; nothing if it does not lead.
pub async fn query_to_leader(
    node: &RaftNode,
    leader: NodeId,
    caller: &Caller,
    request: &QueryRequest,
) -> Option<Result<String, IamError>> {
    let address = node.directory.address(&node.region, leader)?;
    let mut message = query_message(&node.region, caller, request, true);
    message.group = node.group.group_tag();
    let directory = node.directory.clone();
    let asked = node.ask_node(leader, time_limits::FORWARDED, move || {
        let (directory, address) = (directory.clone(), address.clone());
        let message = message.clone();
        Box::pin(async move { send(&directory, &address, message).await })
    });
    match asked.await {
        Ok(answer) if is_refused(&answer) => None,
        Ok(answer) => Some(decode_query(answer.result)),
        Err(MessageFailure::Failed(error)) if error.is_definite() => None,
        Err(MessageFailure::Failed(_) | MessageFailure::OnTheWay) => Some(Err(
            IamError::unavailable("the leader did not answer in time"),
        )),
    }
}
