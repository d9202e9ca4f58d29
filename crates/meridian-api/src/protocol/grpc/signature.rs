//! Verifies the signature of a gRPC request.
//!
//! A request is signed as a `POST` of the message's bytes (without gRPC's five-byte prefix) to the
//! method's path. `authorization`, `x-amz-date` and, for a temporary credential,
//! `x-amz-security-token` are metadata entries. `host` is the `:authority` that the client dialed.

use axum::body::Body;
use http::request::Parts;
use meridian_kms::{Caller, RegionName};

use crate::auth::authenticator::{Authenticated, Authenticator};
use crate::error::protocol_error::ProtocolError;
use crate::request::body::{grpc_message, read_grpc};

/// A request extension with the region and the caller of a verified signature.
#[derive(Clone)]
pub(super) struct Signed {
    pub(super) region: RegionName,
    pub(super) caller: Caller,
}

/// Verifies a request before it is decoded, and adds [`Signed`] to it.
pub(super) async fn verify(
    authenticator: &Authenticator,
    head: &mut Parts,
    body: Body,
) -> Result<Body, ProtocolError> {
    let body = read_grpc(body).await?;
    let Authenticated { region, caller, .. } = authenticator
        .authenticate(head, grpc_message(&body)?, "")
        .await?;
    // On an open cluster, the metadata may override any other caller.
    if !authenticator.is_open() || caller.issued.is_some() {
        head.extensions.insert(Signed { region, caller });
    }
    Ok(Body::from(body))
}
