//! The sender of a request, as policies and the audit log see it.

use std::net::SocketAddr;

use http::header::{REFERER, USER_AGENT};
use http::{Extensions, HeaderMap};
use meridian_kms::ClientInfo;

use crate::request::header::ascii;

/// A request extension with the address of the client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientAddress(pub(crate) SocketAddr);

/// The values of the condition keys that describe the client.
pub(crate) fn client_info(headers: &HeaderMap, extensions: &Extensions) -> ClientInfo {
    let text = |name| ascii(headers.get(name)?).map(Box::from);
    let address = extensions.get::<ClientAddress>();
    ClientInfo {
        address: address.map(|it| it.0.ip()),
        port: address.map(|it| it.0.port()),
        user_agent: text(USER_AGENT),
        referer: text(REFERER),
        timeout_ms: None,
        signed_region: None,
    }
}
