//! `GET /regions` and `/metrics`.

use std::sync::Arc;

use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde::Serialize;

use crate::health::checks::HealthChecks;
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
    pub checks: HealthChecks,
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

impl StatusPages {
    /// The pages for programs that watch a cluster: whoever reaches the port may read them.
    pub fn for_monitoring(&self) -> Router {
        let pages = self.clone();
        Router::new().route("/metrics", get(move || pages.metrics()))
    }

    /// The page about the regions.
    pub fn for_clients(self) -> Router {
        let regions = move || async move { Json(self.regions().await) };
        Router::new().route("/regions", get(regions))
    }

    pub async fn are_regions_ready(&self) -> bool {
        self.checks
            .all_regions()
            .await
            .iter()
            .all(|(_, it)| it.is_ok())
    }

    async fn metrics(self) -> Response {
        let text = self.metrics.render(self.checks.local_regions().await);
        let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
        ([(header::CONTENT_TYPE, kind)], text).into_response()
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
