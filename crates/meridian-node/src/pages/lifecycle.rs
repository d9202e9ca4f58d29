//! Routes of a cluster that runs in one process:
//!
//! * `POST /reset`: `{"reset": true, "regions": ["us-east-1"]}`
//! * `POST /snapshot`: the content of a snapshot file
//! * `GET /convergence?timeout_ms=N`: `{"converged": true}`, or `{"converged": false, "reason": "…"}`

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use axum::extract::State;
use axum::http::{Uri, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use bytes::Bytes;
use serde_json::{Value, json};
use tonic::Status;

use crate::faults::chaos_http::Refused;
use crate::start::lifecycle::{Lifecycle, ResetNotAllowed};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

type Slot = Arc<OnceLock<Weak<Lifecycle>>>;

pub fn router(lifecycle: Slot) -> Router {
    Router::new()
        .route("/reset", post(reset))
        .route("/snapshot", post(snapshot))
        .route("/convergence", get(convergence))
        .with_state(lifecycle)
}

fn lifecycle(slot: &Slot, action: &str) -> Result<Arc<Lifecycle>, Refused> {
    slot.get().and_then(Weak::upgrade).ok_or_else(|| {
        let why = format!(
            "a cluster of `meridian node` processes cannot {action}: use `meridian up` for that"
        );
        Status::failed_precondition(why).into()
    })
}

fn failed(error: anyhow::Error) -> Refused {
    let why = format!("{error:#}");
    match error.is::<ResetNotAllowed>() {
        true => Status::failed_precondition(why).into(),
        false => Status::internal(why).into(),
    }
}

async fn reset(State(slot): State<Slot>) -> Result<Json<Value>, Refused> {
    let regions = lifecycle(&slot, "be reset")?
        .reset()
        .await
        .map_err(failed)?;
    Ok(Json(json!({"reset": true, "regions": regions})))
}

async fn snapshot(State(slot): State<Slot>) -> Result<Response, Refused> {
    let lifecycle = lifecycle(&slot, "save a snapshot")?;
    let snapshot = lifecycle.snapshot().await.map_err(failed)?;
    let bytes = tokio::task::spawn_blocking(move || snapshot.to_bytes()).await;
    let bytes = bytes.map_err(|error| failed(error.into()))?;
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    // The buffer is wiped when it has been sent.
    Ok((headers, Bytes::from_owner(bytes)).into_response())
}

async fn convergence(State(slot): State<Slot>, uri: Uri) -> Result<Json<Value>, Refused> {
    let timeout = match uri.query().filter(|it| !it.is_empty()) {
        None => DEFAULT_TIMEOUT,
        Some(query) => {
            let ms = query.strip_prefix("timeout_ms=");
            let ms = ms.and_then(|it| it.parse().ok()).ok_or_else(|| {
                let why = format!("expected timeout_ms=N with a whole number, not {query:?}");
                Refused::bad_request(why)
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
