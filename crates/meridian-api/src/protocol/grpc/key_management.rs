//! KeyManagement: one handler for all operations. A generated service would compile a handler for
//! each.

use axum::response::Response;
use bytes::Bytes;
use http::request::Parts;
use meridian_kms::{Operation, Request};
use tonic::Status;
use zeroize::Zeroizing;

use super::caller::authenticate;
use super::failure::fail;
use super::framing::{reject, unary_response};
use super::retries::RetryTracker;
use crate::auth::authenticator::Authenticated;
use crate::observe::observation::Observation;
use crate::protocol::context::ApiContext;

pub(super) async fn answer(
    context: &ApiContext,
    retries: &RetryTracker,
    operation: Operation,
    (head, message): (&mut Parts, Bytes),
    observation: &mut Observation<'_>,
) -> Response {
    let request = match Request::decode_proto(operation, message.clone()) {
        Ok(request) => request,
        Err(error) => return reject(Status::internal(error.to_string()), observation),
    };
    let authenticator = &context.authenticator;
    let authenticated = authenticate(
        authenticator,
        head,
        &observation.request_id,
        &mut observation.region,
    );
    let Authenticated {
        region,
        kms,
        mut caller,
    } = match authenticated {
        Ok(authenticated) => authenticated,
        Err(error) => return fail(&error.into(), &head.headers, observation),
    };
    let attempt = (authenticator.reads_invocation_id && caller.invocation.is_none()).then(|| {
        let content = (
            operation.name(),
            region.as_str(),
            &caller.principal,
            &message,
        );
        let (invocation, attempt) = retries.begin(&head.headers, content, &caller.request_id);
        caller.invocation = Some(invocation);
        attempt
    });
    match context
        .execute((&region, &*kms), caller, request, observation)
        .await
    {
        Ok(response) => {
            if let Some(attempt) = attempt {
                attempt.succeed();
            }
            // It may be a plaintext key.
            let message = Zeroizing::new(response.encode_proto());
            unary_response(std::mem::take(&mut head.headers), &message)
        }
        Err(error) => fail(&error, &head.headers, observation),
    }
}
