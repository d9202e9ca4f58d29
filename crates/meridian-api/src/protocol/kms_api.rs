//! `KmsApi`: the one path of every request to KMS, IAM and STS, whatever its protocol and route.
//!
//! A response is sent only after its audit record is written. A request whose record cannot be
//! written fails, but may have taken effect. Until that record is written, no request is executed.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures::FutureExt as _;
use http::Request;
use http::request::Parts;
use meridian_kms::{ErrorCode, KmsError};
use tower::BoxError;

use crate::auth::presigned;
use crate::error::call_error::CallError;
use crate::observe::observation::Observers;
use crate::protocol::context::ApiContext;
use crate::protocol::grpc::dispatch::{self, GrpcServices};
use crate::protocol::{aws_json, aws_query};
use crate::request::protocol::{KEY_SETS, Protocol};
use crate::request::request_id::{self, RequestId};

pub(crate) struct KmsApi {
    context: ApiContext,
    grpc: GrpcServices,
    observers: Observers,
}

impl KmsApi {
    pub(crate) fn new(context: ApiContext, observers: Observers) -> KmsApi {
        let grpc = GrpcServices::new(observers.observer.clone());
        KmsApi {
            context,
            grpc,
            observers,
        }
    }

    /// Whether authorization is not enforced.
    pub(crate) fn is_open(&self) -> bool {
        self.context.authenticator.is_open()
    }

    pub(crate) fn observe_other_service(&self, service: Option<&str>) {
        self.observers.observer.other_service(service);
    }

    /// Serves a request, and reports it to the audit log, the request log and the metrics.
    ///
    /// Every request allocates this future, which is fastest below 1 KiB. So it holds the head and
    /// the body only once, and boxes the futures of the rarer protocols.
    pub(crate) fn answer<B>(
        self: Arc<Self>,
        protocol: Protocol,
        request: Request<B>,
    ) -> impl Future<Output = Response>
    where
        B: http_body::Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
    {
        let request_id = request_id::fresh();
        let (mut head, body) = request.into_parts();
        if protocol == Protocol::AwsQuery {
            presigned::copy_to_headers(&mut head);
        }
        async move {
            // Streams change nothing, and are served whatever the state of the audit log.
            let audit_log = self.observers.audit_log.as_ref();
            let required_log = audit_log.filter(|_| !head.uri.path().starts_with(KEY_SETS));
            if let Some(Err(error)) = required_log.map(|it| it.auditor.ready()) {
                let message = audit_failure(&error, "Nothing was changed.");
                let error = KmsError::new(ErrorCode::KMSInternalException, message);
                return error_response(protocol, error.into(), &head, request_id);
            }
            let mut observation = self.observers.begin(request_id, &head);
            let context = &self.context;
            let mut response = match protocol {
                Protocol::AwsJson => {
                    aws_json::answer(context, &mut head, pin!(body), &mut observation).await
                }
                Protocol::AwsQuery => {
                    let (authenticator, body) = (&*context.authenticator, Body::new(body));
                    let response = aws_query::answer(authenticator, &head, body, &mut observation);
                    response.boxed().await
                }
                Protocol::Grpc => {
                    let body = Body::new(body);
                    self.grpc
                        .answer(context, &mut head, body, &mut observation)
                        .await
                }
            };
            observation.mark_stale_error(response.headers_mut());
            match observation.finish() {
                Err(error) if required_log.is_some() => {
                    let message = audit_failure(&error, "The request may have taken effect.");
                    error_response(protocol, CallError::Internal(message), &head, request_id)
                }
                _ => response,
            }
        }
    }
}

fn audit_failure(error: &io::Error, effect: &str) -> String {
    format!("The audit log cannot be written: {error}. {effect}")
}

fn error_response(
    protocol: Protocol,
    error: CallError,
    head: &Parts,
    request_id: RequestId,
) -> Response {
    match protocol {
        Protocol::AwsJson => aws_json::error_response(&error.into(), request_id),
        Protocol::AwsQuery => aws_query::service_failure(&error, head, request_id),
        Protocol::Grpc => dispatch::error_response(&error, request_id),
    }
}
