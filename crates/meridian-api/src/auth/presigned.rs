//! Presigned calls of IAM and STS, whose credential and signature are in the URL.

use http::HeaderValue;
use http::header::AUTHORIZATION;
use http::request::Parts;

/// The parameters of a URL that are about its signature, and not for the operation.
pub(crate) fn is_of_signature(parameter: &str) -> bool {
    parameter.starts_with("X-Amz-")
}

/// Copies the credential of a presigned URL to the headers, where authentication and the logs read
/// it. The signature is still verified as that of a URL.
pub(crate) fn copy_to_headers(head: &mut Parts) {
    let query = head.uri.query().unwrap_or_default();
    let get = |name: &str| {
        let mut parameters = form_urlencoded::parse(query.as_bytes());
        parameters.find_map(|(it, value)| (it == name).then_some(value))
    };
    let Some(algorithm) = get("X-Amz-Algorithm") else {
        return;
    };
    if head.headers.contains_key(AUTHORIZATION) {
        return;
    }
    let parts = ["Credential", "SignedHeaders", "Signature"].map(|name| {
        let value = get(&format!("X-Amz-{name}")).unwrap_or_default();
        format!("{name}={value}")
    });
    let authorization = format!("{algorithm} {}", parts.join(", "));
    let token = get("X-Amz-Security-Token");
    for (name, value) in [
        ("authorization", Some(authorization.as_str())),
        ("x-amz-security-token", token.as_deref()),
    ] {
        if let Some(value) = value.and_then(|it| HeaderValue::from_str(it).ok()) {
            head.headers.insert(name, value);
        }
    }
}
