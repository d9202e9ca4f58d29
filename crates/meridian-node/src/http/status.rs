//! `GET /health`, `/regions` and `/metrics`.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use meridian_emulators::localstack::InitScripts;
use meridian_proto::node::v1::{StatusRequest, StatusResponse};
use serde::Serialize;

use crate::monitoring::metrics::Metrics;
use crate::peers::directory::Directory;
use crate::topology::addresses::{NodeAddress, RegionAddresses};

/// How long a node may take to say how it is.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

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
    nodes: Vec<NodeStatus>,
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
}

/// `GET /health`.
#[derive(Serialize)]
struct Health {
    status: &'static str,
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
        let code = match status {
            "ok" => StatusCode::OK,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        let health = Health {
            status,
            regions_without_leader,
            regions_without_seed,
        };
        (code, Json(health)).into_response()
    }

    async fn regions(&self) -> Vec<RegionStatus> {
        let all = self.directory.all();
        futures::future::join_all(all.iter().map(|places| self.region(places))).await
    }

    async fn region(&self, places: &RegionAddresses) -> RegionStatus {
        let nodes = places.nodes.iter();
        let answers = futures::future::join_all(nodes.clone().map(|place| self.ask(place))).await;
        // If two nodes name different leaders, the one in the later term is right. A leader counts
        // only if it agrees that it leads.
        let leads =
            |answer: &&StatusResponse| answer.leader_id != 0 && answer.leader_id == answer.node_id;
        let leader = answers
            .iter()
            .flatten()
            .filter(leads)
            .max_by_key(|answer| answer.term);
        // Time only moves forward, so the node with the greatest offset knows best.
        let offsets = answers
            .iter()
            .flatten()
            .map(|answer| answer.clock_offset_ms);
        RegionStatus {
            region: places.region.to_string(),
            address: places.address.clone(),
            leader: leader.map(|answer| answer.node_id),
            clock_offset_ms: offsets.max().unwrap_or_default(),
            seeded: leader.is_some_and(|answer| answer.seeded),
            nodes: nodes
                .zip(&answers)
                .map(|(place, answer)| node(place, answer))
                .collect(),
        }
    }

    async fn ask(&self, place: &NodeAddress) -> Option<StatusResponse> {
        let mut client = self.directory.client(&place.peer_address).ok()?;
        let asked = tokio::time::timeout(STATUS_TIMEOUT, client.status(StatusRequest {})).await;
        Some(asked.ok()?.ok()?.into_inner())
    }
}

fn node(place: &NodeAddress, answer: &Option<StatusResponse>) -> NodeStatus {
    NodeStatus {
        id: place.id,
        peer_address: place.peer_address.clone(),
        reachable: answer.is_some(),
        address: answer.as_ref().map(|answer| answer.listen_address.clone()),
        term: answer.as_ref().map(|answer| answer.term),
        applied_index: answer.as_ref().map(|answer| answer.applied_index),
    }
}

fn render(metrics: &Metrics) -> Response {
    let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, kind)], metrics.render()).into_response()
}
