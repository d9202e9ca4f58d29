//! `GET /metrics`.

use axum::Router;
use axum::http::header;
use axum::routing::get;

use crate::health::checks::HealthChecks;
use crate::monitoring::metrics::Metrics;

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub fn router(metrics: Metrics, checks: HealthChecks) -> Router {
    let render = move || async move {
        let text = metrics.render(checks.local_regions().await);
        ([(header::CONTENT_TYPE, OPEN_METRICS)], text)
    };
    Router::new().route("/metrics", get(render))
}
