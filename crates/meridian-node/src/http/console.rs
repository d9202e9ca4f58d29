//! The console: `GET /` in a browser, and the files that it loads. They need no authorization,
//! because they contain nothing about the cluster.

use std::sync::LazyLock;

use axum::Router;
use axum::body::Body;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use meridian_api::CONSOLE_PATH;
use meridian_report::Console;

static CONSOLE: LazyLock<Console> = LazyLock::new(Console::default);

pub fn routes() -> Router {
    Router::new()
        .route(CONSOLE_PATH, get(page))
        .route("/console/{*file}", get(file))
        // Browsers ask for this when they show a replay's report, which names no icon.
        .route("/favicon.ico", get(StatusCode::NO_CONTENT))
}

async fn page() -> Response {
    answer("text/html; charset=utf-8", CONSOLE.html().into())
}

async fn file(Path(name): Path<String>) -> Response {
    match Console::file(&name) {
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
