//! Lists and changes the members of the regions.

use futures::future::join_all;
use meridian_proto::node::v1::change_member_request::Change;
use meridian_proto::v1::{
    Health, ListMembersResponse, MemberStatus, MembershipChange, RegionMember,
};
use meridian_raft::NodeId;
use tonic::{Code, Status};

use crate::config::toml_file::check_address;
use crate::health::checks::HealthChecks;
use crate::members::request::request_change;
use crate::members::survey::{NodeSurvey, RegionSurvey, survey, survey_region};
use crate::peers::directory::Directory;
use crate::topology::addresses::RegionAddresses;

/// The nodes of one region, or of all.
pub async fn list(
    checks: &HealthChecks,
    region: Option<String>,
) -> Result<ListMembersResponse, Status> {
    let directory = &checks.directory;
    let regions = match region {
        Some(name) => vec![survey_region(directory, &find_region(directory, &name)?).await],
        None => survey(directory).await,
    };
    let mut members = Vec::new();
    for region in &regions {
        let leader = region.leader().map(|it| it.node_id);
        for node in &region.voters {
            let is_leader = leader == Some(node.id);
            let role = if is_leader { "leader" } else { "follower" };
            members.push(member_status(checks, region, node, role));
        }
        for node in &region.non_voters {
            let role = if node.is_learner { "learner" } else { "none" };
            members.push(member_status(checks, region, node, role));
        }
    }
    let members = join_all(members).await;
    Ok(ListMembersResponse { members })
}

async fn member_status(
    checks: &HealthChecks,
    region: &RegionSurvey,
    node: &NodeSurvey,
    role: &'static str,
) -> MemberStatus {
    let health = match node.is_up() {
        true => checks.member(&node.peer_address).await,
        false => None,
    };
    MemberStatus {
        region: region.region.to_string(),
        id: node.id,
        role: role.to_owned(),
        peer_address: node.peer_address.clone(),
        reachable: node.status.is_some(),
        ready: health.as_ref().is_some_and(Health::is_ok),
        health,
        address: node.status.as_ref().map(|it| it.listen_address.clone()),
        version: node.version.clone(),
        problem: node.problem.as_ref().map(|it| it.message.clone()),
    }
}

pub async fn change(
    directory: &Directory,
    region: &str,
    id: NodeId,
    change: Change,
) -> Result<MembershipChange, Status> {
    if let Change::Add(address) | Change::Update(address) = &change {
        let checked = check_address(address);
        checked.map_err(|why| Status::invalid_argument(format!("peer address: {why}")))?;
    }
    let region = find_region(directory, region)?.region;
    if id == 0 {
        return Err(Status::invalid_argument("a node ID is a number from 1"));
    }
    if directory.is_in_process() {
        let why = "the members of `meridian up` are fixed: choose their number with \
                   --nodes-per-region and a new data directory, or run each node with `meridian \
                   node`";
        return Err(Status::failed_precondition(why));
    }
    let verb = match change {
        Change::Add(_) => "add",
        Change::Update(_) => "move",
        Change::Remove(_) => "remove",
    };
    let failed = |status: Status| {
        let code = match status.code() {
            Code::FailedPrecondition => Code::FailedPrecondition,
            _ => Code::Unavailable,
        };
        let why = format!("cannot {verb} {region}/{id}: {}", status.message());
        Status::new(code, why)
    };
    let changed = request_change(directory, &region, id, change).await;
    let (changed, after) = changed.map_err(failed)?;
    let members = after.members.iter().map(|it| RegionMember {
        id: it.id,
        peer_address: it.peer_address.clone(),
        learner: it.learner,
    });
    Ok(MembershipChange {
        region: region.to_string(),
        changed,
        members: members.collect(),
    })
}

fn find_region(directory: &Directory, name: &str) -> Result<RegionAddresses, Status> {
    let all = directory.all();
    let found = all.iter().find(|it| it.region.as_str() == name);
    found.cloned().ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|it| it.region.as_str()).collect();
        let names = names.join(", ");
        Status::invalid_argument(format!("the cluster has no region {name}, only {names}"))
    })
}
