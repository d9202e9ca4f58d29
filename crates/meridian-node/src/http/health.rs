//! `GET /health` for the whole cluster, and `GET /ready` for one port.

use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use futures::future::join;
use meridian_kms::RegionName;
use serde::Serialize;
use serde_json::json;

use crate::health::checks::HealthChecks;
use crate::health::result::{Health, NO_LEADER, NO_SEED, NOT_RUNNING};

#[derive(Default, Serialize)]
struct ClusterHealth {
    status: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
    regions_without_leader: Vec<RegionName>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    regions_without_seed: Vec<RegionName>,
    regions: Vec<RegionHealth>,
}

#[derive(Serialize)]
struct RegionHealth {
    region: RegionName,
    #[serde(flatten)]
    health: Health,
}

/// `region` is that of the port, unless it is a cluster endpoint.
pub fn router(checks: HealthChecks, region: Option<RegionName>) -> Router {
    Router::new()
        .route("/health", get(health))
        .route(
            "/health/regions",
            get(async |State(checks)| Json(regions(&checks).await)),
        )
        .route("/ready", get(move |State(checks)| ready(checks, region)))
        .with_state(checks)
}

async fn ready(checks: HealthChecks, region: Option<RegionName>) -> Response {
    let health = match region {
        Some(region) => checks.port(&region).await,
        None => checks.cluster_endpoint().await,
    };
    match health.is_ok() {
        true => Json(json!({"status": health.status})).into_response(),
        false => (StatusCode::SERVICE_UNAVAILABLE, Json(health)).into_response(),
    }
}

async fn regions(checks: &HealthChecks) -> Vec<RegionHealth> {
    let mut regions = Vec::new();
    for (region, mut health) in checks.all_regions().await {
        if health.status == NOT_RUNNING {
            health.status = NO_LEADER.to_owned();
        }
        regions.push(RegionHealth { region, health });
    }
    regions
}

async fn health(State(checks): State<HealthChecks>, RawQuery(query): RawQuery) -> Response {
    // The checks can take seconds under a fault, and a liveness probe must not time out.
    if query.as_deref() == Some("live") {
        let status = "live".to_owned();
        return Json(ClusterHealth {
            status,
            ..ClusterHealth::default()
        })
        .into_response();
    }
    let (regions, endpoint) = join(regions(&checks), checks.cluster_endpoint()).await;
    let unhealthy = regions.iter().map(|it| &it.health).filter(|it| !it.is_ok());
    let worst = unhealthy.min_by_key(|it| (it.status != NO_LEADER, it.reads));
    // The problem of this process's own node comes first, because it has the remedy.
    let has_own_problem = !endpoint.is_ok() && checks.directory.own_problem.get().is_some();
    let worst = worst
        .filter(|_| !has_own_problem)
        .cloned()
        .unwrap_or(endpoint);
    let with_status = |status: &str| {
        let found = regions.iter().filter(|it| it.health.status == status);
        found.map(|it| it.region.clone()).collect()
    };
    let code = match worst.is_ok() {
        true => StatusCode::OK,
        false => StatusCode::SERVICE_UNAVAILABLE,
    };
    let page = ClusterHealth {
        status: worst.status,
        message: worst.message,
        regions_without_leader: with_status(NO_LEADER),
        regions_without_seed: with_status(NO_SEED),
        regions,
    };
    (code, Json(page)).into_response()
}
