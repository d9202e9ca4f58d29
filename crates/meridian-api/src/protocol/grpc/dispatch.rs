//! Verifies the signature of a gRPC request, and passes it to the service that its path names.

use std::sync::Arc;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::request::Parts;
use meridian_kms::{Operation, Reason, ReasonKind, WATCH_KEY_SET};
use tonic::Status;

use super::retries::RetryTracker;
use super::{framing, key_management, key_sets, signature};
use crate::error::call_error::{CallError, grpc_status};
use crate::error::protocol_error::ProtocolError;
use crate::observe::observation::Observation;
use crate::observe::observer::Observer;
use crate::protocol::context::ApiContext;
use crate::request::protocol::{
    KEY_MANAGEMENT, KEY_SETS, has_foreign_content_type, is_key_service,
};
use crate::request::request_id::{REQUEST_ID, RequestId};

pub(crate) struct GrpcServices {
    /// For streams, which outlive their requests.
    observer: Arc<dyn Observer>,
    retries: RetryTracker,
}

impl GrpcServices {
    pub(crate) fn new(observer: Arc<dyn Observer>) -> Self {
        let retries = RetryTracker::default();
        GrpcServices { observer, retries }
    }

    /// Answers KeyManagement and KeySets, and rejects any other service as unimplemented.
    pub(crate) fn answer<'a>(
        &'a self,
        context: &'a ApiContext,
        head: &'a mut Parts,
        body: Body,
        observation: &'a mut Observation<'_>,
    ) -> BoxFuture<'a, Response> {
        async move {
            let response = self.dispatch(context, head, body, observation).await;
            with_request_id(response, observation.request_id)
        }
        .boxed()
    }

    async fn dispatch(
        &self,
        context: &ApiContext,
        head: &mut Parts,
        mut body: Body,
        observation: &mut Observation<'_>,
    ) -> Response {
        let path = head.uri.path();
        let operation = path
            .strip_prefix(KEY_MANAGEMENT)
            .and_then(Operation::from_name);
        let is_watch = path.strip_prefix(KEY_SETS) == Some(WATCH_KEY_SET);
        if let Some(operation) = operation {
            observation.operation = operation.name();
        } else if is_watch {
            observation.operation = WATCH_KEY_SET;
        }
        let is_foreign = has_foreign_content_type(&head.headers);
        let authenticator = &context.authenticator;
        if is_key_service(path) && authenticator.must_verify(&head.headers) {
            body = match signature::verify(authenticator, head, body).boxed().await {
                Ok(body) => body,
                Err(error) => {
                    observation.set_protocol_error(&error);
                    let mut response = Status::from(error).into_http();
                    if is_foreign {
                        *response.status_mut() = http::StatusCode::UNSUPPORTED_MEDIA_TYPE;
                    }
                    return response;
                }
            };
        }
        if is_foreign {
            return unsupported_media_type(observation);
        }
        if is_watch {
            observation.skip_audit();
        } else if operation.is_none() {
            let text = format!("There is no gRPC method {}.", head.uri.path());
            let reason = Reason::new(ReasonKind::InvalidRequest, text);
            observation.set_error(ProtocolError::UnknownOperation.code(), None, Some(&reason));
            return Status::unimplemented("").into_http();
        }
        let message = match framing::read_message(&head.headers, body).await {
            Ok(message) => message,
            Err(status) => return framing::reject(status, observation),
        };
        match operation {
            Some(operation) => {
                let request = (head, message);
                key_management::answer(context, &self.retries, operation, request, observation)
                    .await
            }
            None => {
                let observer = self.observer.clone();
                let response =
                    key_sets::answer(authenticator, observer, (head, message), observation);
                response.boxed().await
            }
        }
    }
}

/// gRPC's own errors have the HTTP status 200, which another client would take for a success.
fn unsupported_media_type(observation: &mut Observation<'_>) -> Response {
    let text = "This gRPC method needs the content type application/grpc or application/grpc-web.";
    let reason = Reason::new(ReasonKind::InvalidRequest, text);
    observation.set_error("SerializationException", None, Some(&reason));
    (http::StatusCode::UNSUPPORTED_MEDIA_TYPE, text).into_response()
}

pub(crate) fn error_response(error: &CallError, request_id: RequestId) -> Response {
    with_request_id(grpc_status(error).into_http(), request_id)
}

fn with_request_id(mut response: Response, request_id: RequestId) -> Response {
    let mut value = request_id.to_header();
    // It is not secret, but it never repeats, and would only evict other headers from the
    // connection's compression table.
    value.set_sensitive(true);
    let name = const { http::HeaderName::from_static(REQUEST_ID) };
    response.headers_mut().insert(name, value);
    response
}
