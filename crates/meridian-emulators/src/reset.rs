//! The reset routes of moto and LocalStack, and the reset of the emulator behind `--others`.

use axum::extract::State;
use axum::http::{Method, StatusCode};
use axum::routing::post;
use axum::{Json, Router};
use meridian_api::{AdminError, OtherServices};
use serde_json::{Value, json};

use crate::Routes;

const MOTO: &str = "/moto-api/reset";
const LOCALSTACK: &str = "/_localstack/state/reset";

pub(crate) fn router() -> Router<Routes> {
    Router::new()
        .route(MOTO, post(|routes| reset_all(routes, [MOTO, LOCALSTACK])))
        .route(
            LOCALSTACK,
            post(|routes| reset_all(routes, [LOCALSTACK, MOTO])),
        )
        .route("/_localstack/state/kms/reset", post(reset_cluster))
}

async fn reset_cluster(State(routes): State<Routes>) -> Result<Json<Value>, AdminError> {
    routes.backend.reset().await?;
    Ok(Json(json!({"status": "ok"})))
}

async fn reset_all(
    routes: State<Routes>,
    paths: [&'static str; 2],
) -> Result<Json<Value>, AdminError> {
    let answer = reset_cluster(routes.clone()).await?;
    if let Some(others) = &routes.others {
        try_paths(others, paths).await.map_err(|why| {
            let why = format!("Meridian was reset, but the other services were not: {why}");
            AdminError(StatusCode::BAD_GATEWAY, why)
        })?;
    }
    Ok(answer)
}

/// Resets the emulator of the other services, whether it is moto or LocalStack.
///
/// # Errors
/// What it has answered to both requests.
pub async fn reset_others(others: &OtherServices) -> Result<(), String> {
    try_paths(others, [MOTO, LOCALSTACK]).await
}

async fn try_paths(others: &OtherServices, paths: [&'static str; 2]) -> Result<(), String> {
    let mut errors = Vec::new();
    for path in paths {
        match others.send(Method::POST, path, String::new()).await {
            Ok(()) => return Ok(()),
            Err(error) => errors.push(error),
        }
    }
    Err(errors.join("; "))
}
