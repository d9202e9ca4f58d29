//! `GET /ready`: whether to send clients to this port. Unlike `/health`, it does not depend on other
//! regions.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use meridian_emulators::localstack::InitScripts;
use meridian_kms::RegionName;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use crate::members::survey::describe;
use crate::peers::directory::Directory;
use crate::routing::all_regions::AllRegions;
use crate::seeding::progress::Seeding;
use crate::state::raft_node::RaftNode;

/// Below the default timeout of a Kubernetes probe.
const ANSWER_WITHIN: Duration = Duration::from_millis(800);

#[derive(Clone)]
pub struct Readiness {
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    pub seeding: Arc<Seeding>,
    pub init_scripts: Arc<InitScripts>,
    /// The region of the port, unless it is a cluster endpoint.
    pub region: Option<RegionName>,
}

impl Readiness {
    pub fn router(self) -> Router {
        Router::new().route("/ready", get(move || async move { self.page().await }))
    }

    async fn page(&self) -> Response {
        let body = match self.directory.own_problem.get() {
            Some(it) => json!({"status": it.status, "message": it.message}),
            None => match self.check().await {
                Ok(()) => return Json(json!({"status": "ok"})).into_response(),
                Err(status) => json!({"status": status}),
            },
        };
        (StatusCode::SERVICE_UNAVAILABLE, Json(body)).into_response()
    }

    async fn check(&self) -> Result<(), &'static str> {
        let mut regions = self.regions.here();
        regions.retain(|name, _| self.region.as_ref().is_none_or(|own| own == name));
        // The cluster endpoint of `meridian up` must stay reachable while a fault keeps regions
        // down, or nobody could end the fault.
        let needs_leader = self.region.is_some() || !self.directory.is_in_process();
        for (name, region) in regions {
            let mut is_seeded = self.seeding.is_done(&name);
            if needs_leader {
                let kms = region.pick().ok_or("not running")?;
                check_leader(kms.node()).await?;
                is_seeded = is_seeded || is_leader_seeded(kms.node()).await;
            }
            if !is_seeded {
                return Err("no seed yet");
            }
        }
        match self.init_scripts.are_completed() {
            true => Ok(()),
            false => Err("init scripts are running"),
        }
    }
}

/// A linearizable read shows that a majority has a leader, and that this node has everything that
/// the leader has committed.
async fn check_leader(node: &RaftNode) -> Result<(), &'static str> {
    let deadline = Instant::now() + ANSWER_WITHIN;
    let index = timeout_at(deadline, node.read_index(deadline)).await;
    let index = index.ok().flatten().ok_or("no leader")?;
    let left = deadline.saturating_duration_since(Instant::now());
    match node.wait_applied(index, left).await {
        true => Ok(()),
        false => Err("catching up"),
    }
}

/// Only the leader's process knows whether the region has the keys of the seed file.
async fn is_leader_seeded(node: &RaftNode) -> bool {
    let leader = node.known_leader().map(|(id, _)| id);
    let nodes = node.directory.nodes(&node.region);
    let Some(leader) = nodes.iter().find(|it| Some(it.id) == leader) else {
        return false;
    };
    let answer = describe(&node.directory, leader).await;
    answer.and_then(|it| it.status).is_some_and(|it| it.seeded)
}
