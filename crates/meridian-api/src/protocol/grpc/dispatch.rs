//! Verifies the signature of a gRPC request, and passes it to the service that its path names.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::Request;
use meridian_kms::{Operation, Reason, ReasonKind};
use meridian_proto::v1::key_sets_server::KeySetsServer;
use tonic::Status;
use tower::Service as _;

use super::key_sets::{KeySetsService, WATCH_KEY_SET};
use super::{key_management, signature};
use crate::auth::authenticator::Authenticator;
use crate::error::call_error::{CallError, grpc_status};
use crate::error::protocol_error::ProtocolError;
use crate::observe::observation::Observation;
use crate::observe::observer::Observer;
use crate::protocol::context::ApiContext;
use crate::request::body::BODY_BYTES_MAX;
use crate::request::protocol::{KEY_MANAGEMENT, KEY_SETS, is_key_service};
use crate::request::request_id::{REQUEST_ID, RequestId};

pub(crate) struct GrpcServices {
    key_sets: KeySetsServer<KeySetsService>,
}

impl GrpcServices {
    pub(crate) fn new(authenticator: Arc<Authenticator>, observer: Arc<dyn Observer>) -> Self {
        let key_sets = KeySetsServer::new(KeySetsService {
            authenticator,
            observer,
        });
        GrpcServices {
            key_sets: key_sets.max_decoding_message_size(BODY_BYTES_MAX),
        }
    }

    /// Answers KeyManagement and KeySets, and rejects any other service as unimplemented.
    pub(crate) fn answer<'a>(
        &'a self,
        context: &'a ApiContext,
        request: Request<Body>,
        observation: &'a mut Observation<'_>,
    ) -> BoxFuture<'a, Response> {
        async move {
            let response = self.dispatch(context, request, observation).await;
            with_request_id(response, observation.request_id)
        }
        .boxed()
    }

    async fn dispatch(
        &self,
        context: &ApiContext,
        mut request: Request<Body>,
        observation: &mut Observation<'_>,
    ) -> Response {
        let path = request.uri().path();
        let operation = path
            .strip_prefix(KEY_MANAGEMENT)
            .and_then(Operation::from_name);
        let is_watch = path.strip_prefix(KEY_SETS) == Some(WATCH_KEY_SET);
        if let Some(operation) = operation {
            observation.operation = operation.name();
        } else if is_watch {
            observation.operation = WATCH_KEY_SET;
        }
        let authenticator = &*context.authenticator;
        if is_key_service(path) && authenticator.must_verify(request.headers()) {
            request = match signature::verify(authenticator, request).boxed().await {
                Ok(request) => request,
                Err(error) => {
                    observation.set_protocol_error(&error);
                    return Status::from(error).into_http();
                }
            };
        }
        match operation {
            Some(operation) => {
                key_management::answer(context, operation, request, observation).await
            }
            None if is_watch => {
                observation.discard();
                let Ok(response) = self.key_sets.clone().call(request).await;
                response.map(Body::new)
            }
            None => {
                let text = format!("There is no gRPC method {}.", request.uri().path());
                let reason = Reason::new(ReasonKind::InvalidRequest, text);
                observation.set_error(ProtocolError::UnknownOperation.code(), None, Some(&reason));
                Status::unimplemented("").into_http()
            }
        }
    }
}

pub(crate) fn error_response(error: &CallError, request_id: RequestId) -> Response {
    with_request_id(grpc_status(error).into_http(), request_id)
}

fn with_request_id(mut response: Response, request_id: RequestId) -> Response {
    let mut value = request_id.to_header();
    // It is not secret, but it never repeats, and would only evict other headers from the
    // connection's compression table.
    value.set_sensitive(true);
    response.headers_mut().insert(REQUEST_ID, value);
    response
}
