//! The console: `GET /` in a browser, and the files that it asks for. Anybody may read them, so the
//! page holds the state of the cluster only where anybody may read that, too.

use std::sync::LazyLock;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use meridian_api::HOME;
use meridian_report::Console;

use crate::events::event_stream::EventStream;

static CONSOLE: LazyLock<Console> = LazyLock::new(Console::default);

pub fn router(events: EventStream) -> Router {
    Router::new()
        .route(HOME, get(page))
        .route("/console/{file}", get(file))
        // The page names its icon later: drawing it would delay the first picture.
        .route("/favicon.ico", get(StatusCode::NO_CONTENT))
        .with_state(events)
}

async fn page(State(events): State<EventStream>, headers: HeaderMap) -> Response {
    let present = events.now_for_anybody(&headers).await;
    let present = serde_json::to_string(&present).expect("events are JSON");
    answer("text/html; charset=utf-8", CONSOLE.html(&present).into())
}

async fn file(Path(name): Path<String>) -> Response {
    match CONSOLE.file(&name) {
        Some((kind, text)) => answer(kind, text.into()),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

fn answer(kind: &str, body: Body) -> Response {
    let headers = [
        (header::CONTENT_TYPE, kind),
        (header::CONTENT_SECURITY_POLICY, CONSOLE.policy()),
        // The next start may be another release.
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (headers, body).into_response()
}
