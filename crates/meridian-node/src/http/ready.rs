//! `GET /ready`: whether to send clients to this port. Unlike `/health`, it does not depend on other
//! regions.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use meridian_kms::RegionName;
use serde_json::json;

use crate::routing::readiness::Readiness;

/// `region` is that of the port, unless it is a cluster endpoint.
pub fn router(readiness: Readiness, region: Option<RegionName>) -> Router {
    Router::new().route("/ready", get(move || page(readiness, region)))
}

async fn page(readiness: Readiness, region: Option<RegionName>) -> Response {
    let body = match readiness.directory.own_problem.get() {
        Some(it) => json!({"status": it.status, "message": it.message}),
        None => match readiness.check(region.as_ref()).await {
            Ok(()) => return Json(json!({"status": "ok"})).into_response(),
            Err(status) => json!({"status": status}),
        },
    };
    (StatusCode::SERVICE_UNAVAILABLE, Json(body)).into_response()
}
