//! The console: `GET /` in a browser, and the files that it loads. They need no authorization,
//! because they contain nothing about the cluster.

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use meridian_api::CONSOLE_PATH;

/// The console's files. The program passes them in, so that editing one does not recompile the node.
pub trait WebConsole: Sync {
    fn html(&self) -> &str;
    fn content_security_policy(&self) -> &str;
    /// The media type and the text of a file below `/console/`.
    fn file(&self, name: &str) -> Option<(&str, &str)>;
}

pub fn routes(console: &'static dyn WebConsole) -> Router {
    Router::new()
        .route(CONSOLE_PATH, get(page))
        .route("/console/{*file}", get(file))
        // Browsers ask for this when they show a replay's report, which names no icon.
        .route("/favicon.ico", get(StatusCode::NO_CONTENT))
        .with_state(console)
}

async fn page(State(console): State<&'static dyn WebConsole>) -> Response {
    answer(console, "text/html; charset=utf-8", console.html().into())
}

async fn file(
    State(console): State<&'static dyn WebConsole>,
    Path(name): Path<String>,
) -> Response {
    match console.file(&name) {
        Some((kind, text)) => answer(console, kind, text.into()),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

fn answer(console: &dyn WebConsole, kind: &str, body: Body) -> Response {
    let headers = [
        (header::CONTENT_TYPE, kind),
        (
            header::CONTENT_SECURITY_POLICY,
            console.content_security_policy(),
        ),
        // The next start may be another release.
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (headers, body).into_response()
}
