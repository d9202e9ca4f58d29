//! `GET /health` for the whole cluster, and `GET /ready` for one port.

use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use meridian_kms::RegionName;
use meridian_proto::control;
use meridian_proto::v1::{GetHealthResponse, Health};
use serde_json::json;

use crate::admin::control::status::{cluster_health, region_health};
use crate::health::checks::HealthChecks;
use crate::http::operation::RouterExt as _;

/// `region` is that of the port, unless it is a cluster endpoint.
pub fn router(checks: HealthChecks, region: Option<RegionName>) -> Router {
    Router::new()
        .operation(control::GET_HEALTH, health)
        .route(
            "/health/regions",
            get(async |State(checks)| Json(region_health(&checks).await)),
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

async fn health(State(checks): State<HealthChecks>, RawQuery(query): RawQuery) -> Response {
    // The checks can take seconds under a fault, and a liveness probe must not time out.
    if query.as_deref() == Some("live") {
        let status = "live".to_owned();
        return Json(GetHealthResponse {
            status,
            ..GetHealthResponse::default()
        })
        .into_response();
    }
    let health = cluster_health(&checks).await;
    let code = match health.status == Health::OK {
        true => StatusCode::OK,
        false => StatusCode::SERVICE_UNAVAILABLE,
    };
    (code, Json(health)).into_response()
}
