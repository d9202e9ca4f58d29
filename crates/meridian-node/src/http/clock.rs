//! The time of the regions over plain HTTP.
//!
//! * `GET /clock`
//! * `POST /clock/skip` with `{"milliseconds": 1500}`
//! * `POST /clock/advance` with `{"seconds": 60}`, and optionally `"region"` and `"keep_sessions"`

use axum::extract::State;
use axum::{Json, Router};
use meridian_api::AdminError;
use meridian_proto::control;
use meridian_proto::proto_json::to_json;
use meridian_proto::v1::chaos_server::Chaos as _;
use meridian_proto::v1::{AdvanceClockRequest, GetClockRequest, SkipTimeRequest};
use serde::Deserialize;
use serde_json::Value;
use tonic::Request;

use crate::admin::chaos_service::ChaosService;
use crate::http::operation::RouterExt as _;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Advance {
    seconds: u64,
    region: Option<String>,
    #[serde(default)]
    keep_sessions: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Skip {
    milliseconds: u64,
}

pub fn router(chaos: ChaosService) -> Router {
    Router::new()
        .operation(control::GET_CLOCK, show)
        .operation(control::ADVANCE_CLOCK, advance)
        .operation(control::SKIP_TIME, skip)
        .with_state(chaos)
}

async fn show(State(chaos): State<ChaosService>) -> Result<Json<Value>, AdminError> {
    let times = chaos.get_clock(Request::new(GetClockRequest {})).await?;
    Ok(Json(to_json("GetClockResponse", times.get_ref())))
}

async fn skip(State(chaos): State<ChaosService>, body: String) -> Result<Json<Value>, AdminError> {
    let Skip { milliseconds } = serde_json::from_str(&body).map_err(|why| {
        AdminError::bad_request(format!(
            r#"expected a body like {{"milliseconds": 1500}}: {why}"#
        ))
    })?;
    let skipped = chaos
        .skip_time(Request::new(SkipTimeRequest { milliseconds }))
        .await?;
    Ok(Json(to_json("SkipTimeResponse", skipped.get_ref())))
}

async fn advance(
    State(chaos): State<ChaosService>,
    body: String,
) -> Result<Json<Value>, AdminError> {
    let Advance {
        seconds,
        region,
        keep_sessions,
    } = serde_json::from_str(&body).map_err(|why| {
        AdminError::bad_request(format!(r#"expected a body like {{"seconds": 60}}: {why}"#))
    })?;
    let request = Request::new(AdvanceClockRequest {
        seconds,
        region,
        keep_sessions,
    });
    let times = chaos.advance_clock(request).await?;
    Ok(Json(to_json("AdvanceClockResponse", times.get_ref())))
}
