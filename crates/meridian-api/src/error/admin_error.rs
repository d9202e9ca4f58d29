//! The error of an HTTP route for administration: `{"error": "…"}`.

use axum::Json;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use serde_json::json;

use crate::error::message_size::http_message;

/// The HTTP status, and the cause.
#[derive(Debug)]
pub struct AdminError(pub StatusCode, pub String);

impl AdminError {
    /// The request is invalid.
    pub fn bad_request(why: String) -> AdminError {
        AdminError(StatusCode::BAD_REQUEST, why)
    }
}

impl IntoResponse for AdminError {
    fn into_response(self) -> Response {
        (self.0, Json(json!({"error": http_message(&self.1)}))).into_response()
    }
}

impl From<tonic::Status> for AdminError {
    fn from(status: tonic::Status) -> AdminError {
        let code = match status.code() {
            tonic::Code::InvalidArgument => StatusCode::BAD_REQUEST,
            tonic::Code::PermissionDenied => StatusCode::FORBIDDEN,
            tonic::Code::FailedPrecondition | tonic::Code::ResourceExhausted => {
                StatusCode::CONFLICT
            }
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        AdminError(code, status.message().to_owned())
    }
}
