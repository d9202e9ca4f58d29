//! Passes a change of members to the leader of the region, from any node of the cluster.

use std::time::Duration;

use meridian_kms::RegionName;
use meridian_proto::node::v1::change_member_request::Change;
use meridian_proto::node::v1::members_client::MembersClient;
use meridian_proto::node::v1::{ChangeMemberRequest, ChangeMemberResponse};
use meridian_raft::NodeId;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::members::survey::{describe_with, survey_region};
use crate::peers::directory::Directory;
use crate::peers::network::never_sent;
use crate::topology::members::{RegionMembers, Source};

/// How long a region may take to find a leader that makes the change.
const LEADER_WITHIN: Duration = Duration::from_secs(10);

const ASK_AGAIN: Duration = Duration::from_millis(50);

/// Returns whether anything has changed, and the members afterwards. A change can be repeated
/// safely, so it is retried when its outcome is unknown.
///
/// # Errors
/// The leader refuses the change, or there is no leader.
pub async fn request_change(
    directory: &Directory,
    region: &RegionName,
    id: NodeId,
    change: Change,
) -> Result<(bool, RegionMembers), Status> {
    // A node that has moved may be the leader, and nobody else knows where it is.
    let moved = match &change {
        Change::Update(address) => Some(directory.channel_to(region, id, address)),
        Change::Add(_) | Change::Remove(_) => None,
    };
    let change = Some(change);
    let request = ChangeMemberRequest { id, change };
    let deadline = Instant::now() + LEADER_WITHIN;
    let (mut interrupted, mut may_have_changed) = (None, false);
    while Instant::now() < deadline {
        let addresses = directory.to_ask(region);
        let clients = addresses.iter().map(|it| directory.members_client(it).ok());
        let clients = clients.chain([moved.clone().map(MembersClient::new)]);
        let clients: Vec<_> = clients.flatten().collect();
        for mut client in clients {
            match client.change(request.clone()).await {
                Ok(answer) => {
                    let ChangeMemberResponse {
                        changed, members, ..
                    } = answer.into_inner();
                    if let Some(members) = members.and_then(RegionMembers::from_proto) {
                        directory.learn(members.clone(), Source::Cache);
                        return Ok((changed || may_have_changed, members));
                    }
                }
                Err(status) if never_sent(&status) => {}
                Err(status) => match status.code() {
                    Code::FailedPrecondition | Code::DeadlineExceeded => return Err(status),
                    code => {
                        may_have_changed |= code != Code::Aborted;
                        interrupted = Some(status);
                    }
                },
            }
        }
        tokio::time::sleep(ASK_AGAIN).await;
    }
    Err(Status::unavailable(match interrupted {
        Some(status) => format!("{}; run the command again", status.message()),
        None => no_leader(directory, region, moved.map(|it| (id, it))).await,
    }))
}

async fn no_leader(
    directory: &Directory,
    region: &RegionName,
    moved: Option<(NodeId, Channel)>,
) -> String {
    // The survey asks a node that has moved at its old address.
    let mut up_elsewhere = None;
    if let Some((id, channel)) = moved {
        up_elsewhere = describe_with(MembersClient::new(channel)).await.map(|_| id);
    }
    let (mut up, mut down) = (0, Vec::new());
    if let Some(addresses) = directory.all().iter().find(|it| it.region == *region) {
        for node in survey_region(directory, addresses).await.voters {
            match node.is_up() || up_elsewhere == Some(node.id) {
                true => up += 1,
                false => down.push(format!("node {}", node.id)),
            }
        }
    }
    let all = up + down.len();
    match 2 * up > all {
        true => "the region has no leader: run the command again when it has one".to_owned(),
        false => format!(
            "a change needs a majority of the members, but only {up} of {all} are up: start {}",
            down.join(" or ")
        ),
    }
}
