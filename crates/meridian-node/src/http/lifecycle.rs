//! Routes for a cluster as a whole. Only the snapshot works with one process per node.
//!
//! * `POST /reset`: `{"reset": true, "regions": ["us-east-1"]}`
//! * `POST /snapshot`: the content of a snapshot file
//! * `GET /convergence?timeout_ms=N`: `{"converged": true}`, or `{"converged": false, "reason": "…"}`

use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::extract::State;
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use bytes::Bytes;
use meridian_api::{AdminError, OtherServices};
use meridian_emulators::reset::reset_others;
use meridian_kms::RegionName;
use serde_json::{Value, json};
use tonic::Status;

use crate::admin::cluster_control::{ClusterControl, LifecycleSlot, ResetNotAllowed};
use crate::peers::directory::Directory;
use crate::snapshot::Snapshot;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

pub fn router(
    lifecycle: LifecycleSlot,
    others: Option<OtherServices>,
    directory: Arc<Directory>,
    is_enforced: bool,
) -> Router {
    Router::new()
        .route("/reset", post(move |slot| reset(slot, others)))
        .route(
            "/snapshot",
            post(move |slot| snapshot(slot, directory, is_enforced)),
        )
        .route("/convergence", get(convergence))
        .with_state(lifecycle)
}

fn lifecycle(slot: &LifecycleSlot, action: &str) -> Result<Arc<dyn ClusterControl>, AdminError> {
    slot.get().and_then(Weak::upgrade).ok_or_else(|| {
        let why = format!(
            "a cluster of `meridian node` processes cannot {action}: use `meridian up` for that"
        );
        Status::failed_precondition(why).into()
    })
}

fn failed(error: anyhow::Error) -> AdminError {
    let why = format!("{error:#}");
    match error.is::<ResetNotAllowed>() {
        true => Status::failed_precondition(why).into(),
        false => Status::internal(why).into(),
    }
}

/// Resets the cluster alone, and returns its regions.
pub async fn reset_cluster(slot: &LifecycleSlot) -> Result<Vec<RegionName>, AdminError> {
    lifecycle(slot, "be reset")?.reset().await.map_err(failed)
}

/// Not every emulator can be reset, so its failure does not fail the request.
async fn reset(
    State(slot): State<LifecycleSlot>,
    others: Option<OtherServices>,
) -> Result<Json<Value>, AdminError> {
    let mut answer = json!({"reset": true, "regions": reset_cluster(&slot).await?});
    if let Some(others) = others {
        let reset = reset_others(&others).await;
        answer["others_reset"] = reset.is_ok().into();
        if let Err(why) = reset {
            tracing::warn!(why, "the other services were not reset");
            answer["others_error"] = why.into();
        }
    }
    Ok(Json(answer))
}

async fn snapshot(
    State(slot): State<LifecycleSlot>,
    directory: Arc<Directory>,
    is_enforced: bool,
) -> Result<Response, AdminError> {
    let snapshot = if directory.is_in_process() {
        let lifecycle = lifecycle(&slot, "save a snapshot")?;
        lifecycle.snapshot().await.map_err(failed)?
    } else {
        let collected = Snapshot::collect(&directory, is_enforced).await;
        collected.map_err(|why| AdminError(StatusCode::SERVICE_UNAVAILABLE, format!("{why:#}")))?
    };
    let bytes = tokio::task::spawn_blocking(move || snapshot.to_bytes()).await;
    let bytes = bytes.map_err(|error| failed(error.into()))?;
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    // The buffer is wiped when it has been sent.
    Ok((headers, Bytes::from_owner(bytes)).into_response())
}

async fn convergence(
    State(slot): State<LifecycleSlot>,
    uri: Uri,
) -> Result<Json<Value>, AdminError> {
    let timeout = match uri.query().filter(|it| !it.is_empty()) {
        None => DEFAULT_TIMEOUT,
        Some(query) => {
            let ms = query.strip_prefix("timeout_ms=");
            let ms = ms.and_then(|it| it.parse().ok()).ok_or_else(|| {
                let why = format!("expected timeout_ms=N with a whole number, not {query:?}");
                AdminError::bad_request(why)
            })?;
            Duration::from_millis(ms)
        }
    };
    let lifecycle = lifecycle(&slot, "report convergence")?;
    Ok(Json(match lifecycle.converged(timeout).await {
        Ok(()) => json!({"converged": true}),
        Err(reason) => json!({"converged": false, "reason": reason}),
    }))
}
