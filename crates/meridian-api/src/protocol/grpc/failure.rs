//! Turns an error into a status, or for the fault `reset` into a closed connection.

use axum::response::Response;
use http::HeaderMap;

use crate::error::call_error::{CallError, ResetConnection, grpc_status};
use crate::observe::observation::Observation;

/// Whether `reset` closes the connection. A client whose other requests on it must not fail, such as
/// the steps of a scenario, asks for the status `ConnectionReset` instead.
pub(super) fn closes_connection(headers: &HeaderMap) -> bool {
    headers
        .get("x-meridian-reset")
        .is_none_or(|it| it != "status")
}

/// A response without a body. Clients retry a request only after one of this kind.
pub(super) fn fail(
    error: &CallError,
    headers: &HeaderMap,
    observation: &mut Observation<'_>,
) -> Response {
    observation.set_error(error.code(), error.message().as_deref(), error.reason());
    let mut response: Response = grpc_status(error).into_http();
    if *error == CallError::Reset && closes_connection(headers) {
        response.extensions_mut().insert(ResetConnection);
    }
    response
}
