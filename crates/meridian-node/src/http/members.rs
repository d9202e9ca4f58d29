//! The members of the regions over HTTP:
//!
//! * `GET /members`, `GET /members/REGION`
//! * `POST /members` with `{"region": "us-east-1", "id": 4, "peer_address": "HOST:PORT"}`
//! * `PUT /members/REGION/ID` with `{"peer_address": "HOST:PORT"}`
//! * `DELETE /members/REGION/ID`

use std::sync::Arc;

use axum::extract::{FromRef, Path, State};
use axum::http::StatusCode;
use axum::routing::{get, put};
use axum::{Json, Router};
use futures::future::join_all;
use meridian_api::AdminError;
use meridian_proto::node::v1::change_member_request::Change;
use meridian_raft::NodeId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tonic::{Code, Status};

use crate::config::toml_file::check_address;
use crate::health::checks::HealthChecks;
use crate::health::result::Health;
use crate::members::request::request_change;
use crate::members::survey::{NodeSurvey, RegionSurvey, survey, survey_region};
use crate::peers::directory::Directory;
use crate::topology::addresses::RegionAddresses;

type Answer = Result<Json<Value>, AdminError>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Add {
    region: String,
    id: NodeId,
    peer_address: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Update {
    peer_address: String,
}

#[derive(Serialize)]
struct Listed<'a> {
    region: &'a str,
    id: NodeId,
    role: &'static str,
    peer_address: &'a str,
    reachable: bool,
    ready: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    health: Option<Health>,
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<&'a str>,
}

impl FromRef<HealthChecks> for Arc<Directory> {
    fn from_ref(checks: &HealthChecks) -> Arc<Directory> {
        checks.directory.clone()
    }
}

pub fn router(checks: HealthChecks) -> Router {
    Router::new()
        .route("/members", get(list_all).post(add))
        .route("/members/{region}", get(list_region))
        .route("/members/{region}/{id}", put(update).delete(remove))
        .with_state(checks)
}

async fn list_all(State(checks): State<HealthChecks>) -> Json<Value> {
    list(&checks, &survey(&checks.directory).await).await
}

async fn list_region(State(checks): State<HealthChecks>, Path(name): Path<String>) -> Answer {
    let region = find_region(&checks.directory, &name)?;
    let regions = [survey_region(&checks.directory, &region).await];
    Ok(list(&checks, &regions).await)
}

async fn list(checks: &HealthChecks, regions: &[RegionSurvey]) -> Json<Value> {
    let mut members = Vec::new();
    for region in regions {
        let leader = region.leader().map(|it| it.node_id);
        for node in &region.voters {
            let is_leader = leader == Some(node.id);
            let role = if is_leader { "leader" } else { "follower" };
            members.push(listed(checks, region, node, role));
        }
        for node in &region.non_voters {
            let role = if node.is_learner { "learner" } else { "none" };
            members.push(listed(checks, region, node, role));
        }
    }
    let members = join_all(members).await;
    Json(json!({"members": members}))
}

async fn listed<'a>(
    checks: &HealthChecks,
    region: &'a RegionSurvey,
    node: &'a NodeSurvey,
    role: &'static str,
) -> Listed<'a> {
    let health = match node.is_up() {
        true => checks.member(&node.peer_address).await,
        false => None,
    };
    Listed {
        region: region.region.as_str(),
        id: node.id,
        role,
        peer_address: &node.peer_address,
        reachable: node.status.is_some(),
        ready: health.as_ref().is_some_and(Health::is_ok),
        health,
        address: node.status.as_ref().map(|it| it.listen_address.as_str()),
        version: node.version.as_deref(),
        problem: node.problem.as_ref().map(|it| it.message.as_str()),
    }
}

async fn add(State(directory): State<Arc<Directory>>, body: String) -> Answer {
    let example = r#"{"region": "us-east-1", "id": 4, "peer_address": "10.0.0.4:4700"}"#;
    let add: Add = parse(&body, example)?;
    let change = Change::Add(address(add.peer_address)?);
    apply(&directory, &add.region, &add.id.to_string(), change).await
}

async fn update(
    State(directory): State<Arc<Directory>>,
    Path((region, id)): Path<(String, String)>,
    body: String,
) -> Answer {
    let update: Update = parse(&body, r#"{"peer_address": "10.0.0.4:4700"}"#)?;
    let change = Change::Update(address(update.peer_address)?);
    apply(&directory, &region, &id, change).await
}

async fn remove(
    State(directory): State<Arc<Directory>>,
    Path((region, id)): Path<(String, String)>,
) -> Answer {
    apply(&directory, &region, &id, Change::Remove(true)).await
}

async fn apply(directory: &Directory, region: &str, id: &str, change: Change) -> Answer {
    let region = find_region(directory, region)?.region;
    let id = id.parse().ok().filter(|id: &NodeId| *id > 0);
    let id = id.ok_or_else(|| AdminError::bad_request("a node ID is a number from 1".into()))?;
    if directory.is_in_process() {
        let why = "the members of `meridian up` are fixed: choose their number with \
                   --nodes-per-region and a new data directory, or run each node with `meridian \
                   node`";
        return Err(Status::failed_precondition(why).into());
    }
    let verb = match change {
        Change::Add(_) => "add",
        Change::Update(_) => "move",
        Change::Remove(_) => "remove",
    };
    let failed = |status: Status| {
        let code = match status.code() {
            Code::FailedPrecondition => StatusCode::CONFLICT,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        let why = format!("cannot {verb} {region}/{id}: {}", status.message());
        AdminError(code, why)
    };
    let changed = request_change(directory, &region, id, change).await;
    let (changed, after) = changed.map_err(failed)?;
    let members = after.members.iter();
    let members: Vec<Value> = members
        .map(|it| json!({"id": it.id, "peer_address": it.peer_address, "learner": it.learner}))
        .collect();
    Ok(Json(
        json!({"region": region, "changed": changed, "members": members}),
    ))
}

fn find_region(directory: &Directory, name: &str) -> Result<RegionAddresses, AdminError> {
    let all = directory.all();
    let found = all.iter().find(|it| it.region.as_str() == name);
    found.cloned().ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|it| it.region.as_str()).collect();
        let names = names.join(", ");
        AdminError::bad_request(format!("the cluster has no region {name}, only {names}"))
    })
}

fn parse<T: DeserializeOwned>(body: &str, example: &str) -> Result<T, AdminError> {
    serde_json::from_str(body)
        .map_err(|why| AdminError::bad_request(format!("expected a body like {example}: {why}")))
}

fn address(text: String) -> Result<String, AdminError> {
    let checked = check_address(&text);
    checked.map_err(|why| AdminError::bad_request(format!("peer address: {why}")))?;
    Ok(text)
}
