//! Recognizes lookups: the reads with which Meridian's own clients find a key or wait for a state.
//! They often fail by design, and are not the application's requests.

use http::{HeaderMap, HeaderName};

/// Meridian's own clients name themselves in this header.
pub(crate) const CLIENT: HeaderName = HeaderName::from_static("x-meridian-client");

pub(crate) fn is_own_client(headers: &HeaderMap) -> bool {
    let client = headers.get(CLIENT).map(|it| it.as_bytes());
    matches!(client, Some(b"console" | b"cli" | b"fixture"))
}

pub(crate) fn is_lookup_operation(operation: &str) -> bool {
    let verbs = ["Describe", "GetKey", "List", "Watch"];
    verbs.iter().any(|verb| operation.starts_with(verb))
}
