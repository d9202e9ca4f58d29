//! Replays of real troubles, for the console:
//!
//! * `GET /replays`: which there are
//! * `GET /replays/NAME`: the report of one that was played in virtual time
//! * `POST /replays/NAME/play`: plays one on this cluster
//! * `GET /playing`: which one is being played, or how the last one ended
//! * `DELETE /playing`: stops it

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header;
use axum::response::{Html, IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use meridian_api::AdminError;
use meridian_proto::control;
use serde_json::{Value, json};

use crate::http::operation::RouterExt as _;

/// The library that a program brings with it.
pub trait Replays: Send + Sync {
    /// What there is, as JSON. This may take a moment.
    fn list(&self) -> Value;

    /// Plays one in virtual time, and gives its report in HTML. This takes some milliseconds.
    ///
    /// # Errors
    /// There is none of this name.
    fn simulate(&self, name: &str) -> anyhow::Result<String>;

    /// Begins to play one on the cluster that asks.
    ///
    /// # Errors
    /// There is none of this name, or another one is being played.
    fn play(&self, name: &str) -> anyhow::Result<()>;

    /// What is being played, as JSON.
    fn playing(&self) -> Value;

    /// Has it stop soon, if there is one.
    fn stop(&self);
}

type Library = Arc<dyn Replays>;

/// A report runs scripts that stand in it. So it is kept apart from the page of the cluster, and
/// from the network.
const APART: &str = "sandbox allow-scripts allow-modals";

/// What tells nothing about the cluster.
pub fn for_all(library: Library) -> Router {
    Router::new()
        .route("/replays/{name}", get(simulated))
        .with_state(library)
}

/// What changes it.
pub fn for_administration(library: Library) -> Router {
    Router::new()
        .operation(control::LIST_REPLAYS, list)
        .operation(control::PLAY_REPLAY, play)
        .operation(control::GET_REPLAY_STATUS, playing)
        .operation(control::STOP_REPLAY, stop)
        .with_state(library)
}

async fn list(State(library): State<Library>) -> Response {
    match tokio::task::spawn_blocking(move || library.list()).await {
        Ok(list) => Json(list).into_response(),
        Err(failed) => AdminError::bad_request(failed.to_string()).into_response(),
    }
}

async fn playing(State(library): State<Library>) -> Json<Value> {
    Json(library.playing())
}

async fn stop(State(library): State<Library>) -> Json<Value> {
    library.stop();
    Json(json!({}))
}

async fn simulated(State(library): State<Library>, Path(name): Path<String>) -> Response {
    let played = tokio::task::spawn_blocking(move || library.simulate(&name)).await;
    match played {
        Ok(Ok(page)) => ([(header::CONTENT_SECURITY_POLICY, APART)], Html(page)).into_response(),
        Ok(Err(why)) => AdminError::bad_request(why.to_string()).into_response(),
        Err(failed) => AdminError::bad_request(failed.to_string()).into_response(),
    }
}

async fn play(State(library): State<Library>, Path(name): Path<String>) -> Response {
    match library.play(&name) {
        Ok(()) => Json(json!({})).into_response(),
        Err(why) => AdminError::bad_request(why.to_string()).into_response(),
    }
}
