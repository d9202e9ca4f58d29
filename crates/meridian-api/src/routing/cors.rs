//! Decides what web pages may request, by the `Origin` that their browser sends.
//!
//! Unless authorization is enforced, anybody who reaches a port may do everything, and a browser
//! reaches it for any site that its user opens. So only the port's own pages may use every route.
//! Other pages on localhost may call KeyManagement and KeySets by gRPC-web, and other sites nothing.
//! An origin that the user names may call KMS, STS and IAM, but no other route.

use std::net::IpAddr;

use axum::response::{IntoResponse as _, Response};
use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS,
    ACCESS_CONTROL_REQUEST_HEADERS, HOST,
};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, Uri};

use crate::request::protocol::{Protocol, is_key_service};
use crate::routing::allowed_origins::AllowedOrigin;

pub(super) enum Decision {
    /// Serve the request.
    SameOrigin,
    /// Serve the request, and pass the response through [`allow_origin`].
    CrossOrigin,
    /// Send this instead: the answer to a preflight request, or a rejection.
    Respond(Response),
}

/// `is_open` says that authorization is not enforced.
pub(super) fn decide<B>(
    origin: &HeaderValue,
    request: &Request<B>,
    is_open: bool,
    allowed: &[AllowedOrigin],
) -> Decision {
    let site = Uri::try_from(origin.as_bytes()).unwrap_or_default();
    // A site that uses DNS rebinding still has no key to sign with.
    let is_trusted = !is_open || !is_domain_name(site.host().unwrap_or_default());
    let is_own = is_trusted && is_served_by(&site, request);
    let is_grpc = is_key_service(request.uri().path());
    let is_aws = Protocol::of(request).is_some_and(|it| it != Protocol::Grpc);
    let is_api = is_grpc || is_aws || is_root_preflight(request);
    let is_allowed = is_grpc && (is_own || is_local(&site))
        || is_api && allowed.iter().any(|it| it.matches(origin));
    match is_allowed {
        _ if is_own && !is_grpc => Decision::SameOrigin,
        true => match *request.method() {
            Method::OPTIONS => {
                Decision::Respond(allow_origin(preflight(request.headers()), origin.clone()))
            }
            _ => Decision::CrossOrigin,
        },
        false => {
            let why = "Cross-origin requests are not allowed.\n";
            Decision::Respond((StatusCode::FORBIDDEN, why).into_response())
        }
    }
}

/// Whether a browser asks for permission to send a request in one of AWS's protocols.
pub(super) fn is_root_preflight<B>(request: &Request<B>) -> bool {
    request.method() == Method::OPTIONS && request.uri().path() == "/"
}

pub(super) fn allow_origin(mut response: Response, origin: HeaderValue) -> Response {
    let headers = response.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    response
}

fn preflight(request: &HeaderMap) -> Response {
    let mut response = StatusCode::NO_CONTENT.into_response();
    if let Some(names) = request.get(ACCESS_CONTROL_REQUEST_HEADERS) {
        let headers = response.headers_mut();
        headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    response
}

/// Whether a site is on the browser's machine.
fn is_local(site: &Uri) -> bool {
    site.host() == Some("localhost") || address(site).is_some_and(|it| it.is_loopback())
}

/// Whether a page comes from the port that it calls.
fn is_served_by<B>(site: &Uri, request: &Request<B>) -> bool {
    let called = request.headers().get(HOST).and_then(|it| it.to_str().ok());
    let called = called.or_else(|| request.uri().authority().map(|it| it.as_str()));
    called.is_some() && called == site.authority().map(|it| it.as_str())
}

/// Whether a host is a domain name, which a stranger could own and point at this machine (DNS
/// rebinding). Browsers would treat a page from there as one of ours.
pub fn is_domain_name(host: &str) -> bool {
    host.contains('.') && host.parse::<IpAddr>().is_err()
}

fn address(site: &Uri) -> Option<IpAddr> {
    site.host()?.trim_matches(['[', ']']).parse().ok()
}
