//! KeySets: streams the state of a key set as one region sees it.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures::future::{pending, ready};
use futures::{FutureExt as _, StreamExt as _};
use http::HeaderMap;
use http::request::Parts;
use meridian_kms::Request;
use meridian_proto::AwsJson;
use meridian_proto::v1::{DescribeKeyRequest, KeySetState, WatchKeySetRequest};
use prost::Message as _;
use tonic::Status;
use tonic::codec::EncodeBody;
use tonic_prost::ProstEncoder;

use super::caller::authenticate;
use super::failure::{closes_connection, fail};
use super::framing::{reject, response};
use super::signature::Signed;
use crate::auth::authenticator::{Authenticated, Authenticator};
use crate::backend::kms::KeySetStates;
use crate::error::call_error::{CallError, grpc_status};
use crate::limits::validator::reject_violations;
use crate::observe::observation::Observation;
use crate::observe::observer::Observer;
use crate::protocol::early_end::end_when;
use crate::request::connection_closer::ConnectionCloser;
use crate::request::grpc_timeout;

pub(super) async fn answer(
    authenticator: &Arc<Authenticator>,
    observer: Arc<dyn Observer>,
    (head, message): (&Parts, Bytes),
    observation: &mut Observation<'_>,
) -> Response {
    let request = match WatchKeySetRequest::decode(message) {
        Ok(request) => request,
        Err(error) => return reject(Status::internal(error.to_string()), observation),
    };
    let states = match open(authenticator, head, request, observation).await {
        Ok(states) => states,
        Err(error) => return fail(&error, &head.headers, observation),
    };
    let mut stream = observation.open_stream(observer);
    let closer = head.extensions.get::<ConnectionCloser>().cloned();
    let closer = closer.filter(|_| closes_connection(&head.headers));
    let states = states.then(move |state| {
        if let Err(error) = &state {
            stream.fail(error);
            if let (CallError::Reset, Some(closer)) = (error, &closer) {
                closer.close();
                return pending().left_future();
            }
        }
        ready(state.map_err(|error| grpc_status(&error))).right_future()
    });
    let encoder = ProstEncoder::<KeySetState>::default();
    let body = EncodeBody::new_server(encoder, states, None, Default::default(), None);
    let response = response(HeaderMap::new(), Body::new(body));
    if head.extensions.get::<Signed>().is_none() {
        return response;
    }
    // The region checks the permission.
    let (authenticator, head) = (authenticator.clone(), head.clone());
    end_when(
        response,
        async move { authenticator.until_revoked(&head, || Ok(())).await }.boxed(),
    )
}

async fn open(
    authenticator: &Authenticator,
    head: &Parts,
    request: WatchKeySetRequest,
    observation: &mut Observation<'_>,
) -> Result<KeySetStates, CallError> {
    let Authenticated {
        kms, mut caller, ..
    } = authenticate(
        authenticator,
        head,
        &observation.request_id,
        &mut observation.region,
    )?;
    let describe = Request::DescribeKey(DescribeKeyRequest {
        key_id: request.key_id.clone(),
        ..Default::default()
    });
    let timeout_ms = grpc_timeout::timeout(&head.headers)
        .map(|it| u32::try_from(it.as_millis()).unwrap_or(u32::MAX));
    caller.client.timeout_ms = timeout_ms.and_then(|it| it.max(1).try_into().ok());
    observation.mark_lookup(&mut caller);
    observation.set_request(&*kms, &caller, &describe);
    let mut violations = Vec::new();
    request.violations(&mut violations);
    reject_violations(&violations)?;
    kms.watch_key_set(caller, request, observation.slot.clone())
        .await
}
