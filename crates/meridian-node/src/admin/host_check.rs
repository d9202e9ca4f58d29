//! Protects the pages of an open cluster from DNS rebinding.

use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use meridian_api::is_domain_name;

pub const FOREIGN_HOST: &str =
    "This Host header is not allowed, to prevent DNS rebinding. Use localhost or an IP address.";

/// The response to a request that could come from another site's page through DNS rebinding.
pub fn reject_foreign_host(headers: &HeaderMap) -> Option<Response> {
    is_foreign_host(headers)
        .then(|| (StatusCode::FORBIDDEN, format!("{FOREIGN_HOST}\n")).into_response())
}

/// Whether a page of another site could have sent this.
pub fn is_foreign_host(headers: &HeaderMap) -> bool {
    let name = headers.get(header::HOST).and_then(|it| it.to_str().ok());
    let name = name.and_then(|name| name.parse::<Authority>().ok());
    name.is_some_and(|name| is_domain_name(name.host()))
}
