//! The console: `GET /` in a browser, and the files that its page is made of. They hold nothing of
//! the cluster, so anybody may read them.

use std::sync::LazyLock;

use axum::Router;
use axum::extract::Path;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use meridian_report::{joined, page_file};

/// The page runs its own scripts, and speaks to nobody but the port that it came from.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
                      connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// What draws the first picture, and what it loads then. The page stands sooner if the browser need
/// not ask for each module.
static SCRIPTS: LazyLock<[(&str, String); 2]> =
    LazyLock::new(|| ["live/main.js", "live/start.js"].map(|name| (name, joined(name))));

pub fn router() -> Router {
    Router::new().route(
        "/console/{*file}",
        get(|Path(name): Path<String>| async move { file(&name) }),
    )
}

/// The page itself.
pub fn home() -> Response {
    file("live/index.html")
}

fn file(name: &str) -> Response {
    let kind = match name.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("css") => "text/css; charset=utf-8",
        _ => "text/html; charset=utf-8",
    };
    let headers = [
        (header::CONTENT_TYPE, kind),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        // The next start may be another release.
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    let script = SCRIPTS.iter().find(|(known, _)| *known == name);
    match script.map(|(_, text)| text.as_str()).or(page_file(name)) {
        Some(text) => (headers, text).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}
