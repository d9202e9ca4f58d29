//! `GET /health`, `/regions` and `/metrics`.

use std::sync::Arc;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use meridian_emulators::localstack::InitScripts;
use serde::Serialize;

use crate::members::survey::{NodeSurvey, RegionSurvey, survey};
use crate::monitoring::metrics::Metrics;
use crate::peers::directory::Directory;

/// What the status pages need.
#[derive(Clone)]
pub struct StatusPages {
    /// Every node.
    pub directory: Arc<Directory>,
    /// The process's metrics.
    pub metrics: Metrics,
    /// The cluster is not healthy before they have run.
    pub init_scripts: Arc<InitScripts>,
}

/// A region in `GET /regions`.
#[derive(Serialize)]
struct RegionStatus {
    region: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    /// Node ID of the leader; absent while there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    leader: Option<u64>,
    /// How far the region's time was moved forward.
    clock_offset_ms: i64,
    /// The members that vote.
    nodes: Vec<NodeStatus>,
    /// Learners, and nodes that run without being members.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    non_members: Vec<NodeStatus>,
    /// Whether the region has its keys of the seed, according to its leader.
    #[serde(skip)]
    seeded: bool,
}

/// A node in `GET /regions`.
#[derive(Serialize)]
struct NodeStatus {
    id: u64,
    peer_address: String,
    reachable: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    term: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    applied_index: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    /// Why it refuses clients, and the remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
}

/// `GET /health`.
#[derive(Serialize)]
struct Health {
    status: String,
    /// The cause and the remedy, if this node refuses clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    regions_without_leader: Vec<String>,
    /// Regions that do not have all their keys of the seed yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    regions_without_seed: Vec<String>,
}

impl StatusPages {
    /// The pages for programs that watch a cluster: whoever reaches the port may read them.
    pub fn for_monitoring(&self) -> Router {
        let (health, metrics) = (self.clone(), self.metrics.clone());
        Router::new()
            .route("/health", get(move || async move { health.health().await }))
            .route("/metrics", get(move || async move { render(&metrics) }))
    }

    /// The page about the regions.
    pub fn for_clients(self) -> Router {
        let regions = move || async move { Json(self.regions().await) };
        Router::new().route("/regions", get(regions))
    }

    /// Whether every region has a leader and its keys of the seed.
    pub async fn are_regions_ready(&self) -> bool {
        self.regions().await.iter().all(|it| it.seeded)
    }

    async fn health(&self) -> Response {
        let regions = self.regions().await;
        let those = |are: fn(&RegionStatus) -> bool| -> Vec<String> {
            let found = regions.iter().filter(|region| are(region));
            found.map(|region| region.region.clone()).collect()
        };
        let regions_without_leader = those(|region| region.leader.is_none());
        let regions_without_seed = those(|region| region.leader.is_some() && !region.seeded);
        let status = match (
            regions_without_leader.is_empty(),
            regions_without_seed.is_empty(),
        ) {
            (false, _) => "no leader",
            (true, false) => "no seed yet",
            (true, true) if !self.init_scripts.are_completed() => "init scripts are running",
            (true, true) => "ok",
        };
        let (status, message) = match self.directory.own_problem.get() {
            Some(problem) => (problem.status, Some(problem.message)),
            None => (status.to_owned(), None),
        };
        let code = match status.as_str() {
            "ok" => StatusCode::OK,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        let health = Health {
            status,
            message,
            regions_without_leader,
            regions_without_seed,
        };
        (code, Json(health)).into_response()
    }

    async fn regions(&self) -> Vec<RegionStatus> {
        survey(&self.directory).await.iter().map(region).collect()
    }
}

fn region(survey: &RegionSurvey) -> RegionStatus {
    let leader = survey.leader();
    // Time only moves forward, so the node with the greatest offset knows best.
    let offsets = survey.statuses().map(|it| it.clock_offset_ms);
    let voters = survey.voters.iter().map(|it| node(it, it.is_up()));
    let others = survey.non_voters.iter();
    RegionStatus {
        region: survey.region.to_string(),
        address: survey.address.clone(),
        leader: leader.map(|it| it.node_id),
        clock_offset_ms: offsets.max().unwrap_or_default(),
        seeded: leader.is_some_and(|it| it.seeded),
        nodes: voters.collect(),
        non_members: others.map(|it| node(it, it.status.is_some())).collect(),
    }
}

fn node(survey: &NodeSurvey, reachable: bool) -> NodeStatus {
    let status = survey.status.as_ref();
    NodeStatus {
        id: survey.id,
        peer_address: survey.peer_address.clone(),
        reachable,
        address: status.map(|it| it.listen_address.clone()),
        term: status.map(|it| it.term),
        applied_index: status.map(|it| it.applied_index),
        version: survey.version.clone(),
        problem: survey.problem.as_ref().map(|it| it.message.clone()),
    }
}

fn render(metrics: &Metrics) -> Response {
    let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, kind)], metrics.render()).into_response()
}
