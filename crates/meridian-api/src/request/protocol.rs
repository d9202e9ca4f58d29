//! Recognizes the protocol of a request by its method, URL and headers.

use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderName, Method, Request};

const TARGET: HeaderName = HeaderName::from_static("x-amz-target");
const TARGET_PREFIX: &str = "TrentService.";

/// The start of the paths of the gRPC service for KMS operations.
pub(crate) const KEY_MANAGEMENT: &str = "/meridian.v1.KeyManagement/";

/// The start of the paths of the gRPC service that streams a key's state.
pub(crate) const KEY_SETS: &str = "/meridian.v1.KeySets/";

const GRPC_PACKAGES: [&str; 3] = ["/meridian.v1.", "/grpc.health.v1.", "/grpc.reflection.v1"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    AwsJson,
    AwsQuery,
    Grpc,
}

impl Protocol {
    /// The protocol of a request to KMS, IAM or STS. `None` for any other request.
    pub(crate) fn of<B>(request: &Request<B>) -> Option<Protocol> {
        let (uri, headers) = (request.uri(), request.headers());
        if uri.path() != "/" {
            let path = uri.path();
            // The API also rejects the content type for the other services, so that it is logged.
            let is_other_service = || GRPC_PACKAGES.iter().any(|it| path.starts_with(it));
            let is_for_api =
                is_key_service(path) || is_other_service() && has_foreign_content_type(headers);
            return is_for_api.then_some(Protocol::Grpc);
        }
        let has_action = || {
            let has = |query: &str| query.split('&').any(|it| it.starts_with("Action="));
            uri.query().is_some_and(has) && kms_target(headers).is_none()
        };
        match *request.method() {
            Method::POST if is_form(headers) || has_action() => Some(Protocol::AwsQuery),
            Method::POST => Some(Protocol::AwsJson),
            Method::GET if has_action() => Some(Protocol::AwsQuery),
            _ => None,
        }
    }

    /// The protocol in which to reject a request that matches no route.
    pub(crate) fn of_unrouted(headers: &HeaderMap) -> Protocol {
        match is_grpc(headers) {
            true => Protocol::Grpc,
            false => Protocol::AwsJson,
        }
    }
}

/// The operation in `X-Amz-Target`, if the header names KMS.
pub(crate) fn kms_target(headers: &HeaderMap) -> Option<&str> {
    let target = headers.get(TARGET)?.to_str().ok()?;
    target.strip_prefix(TARGET_PREFIX)
}

/// Whether a path belongs to the gRPC service KeyManagement or KeySets.
pub(crate) fn is_key_service(path: &str) -> bool {
    path.starts_with(KEY_MANAGEMENT) || path.starts_with(KEY_SETS)
}

/// Whether the body holds URL-encoded parameters.
pub(crate) fn is_form(headers: &HeaderMap) -> bool {
    has_content_type(headers, "application/x-www-form-urlencoded")
}

/// Whether a request is gRPC or gRPC-web.
pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    has_content_type(headers, "application/grpc")
}

/// Whether a request says that it is something other than gRPC.
pub(crate) fn has_foreign_content_type(headers: &HeaderMap) -> bool {
    !is_grpc(headers) && headers.contains_key(CONTENT_TYPE)
}

pub(crate) fn is_grpc_web(headers: &HeaderMap) -> bool {
    has_content_type(headers, "application/grpc-web")
}

fn has_content_type(headers: &HeaderMap, prefix: &str) -> bool {
    let content_type = headers.get(CONTENT_TYPE);
    content_type.is_some_and(|it| it.as_bytes().starts_with(prefix.as_bytes()))
}
