//! KeyManagement: one handler for all operations. A generated service would compile a handler for
//! each.

use bytes::{Buf, BufMut};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use meridian_kms::{Operation, Request, Response};
use meridian_proto::SerializationError;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::server::{Grpc, UnaryService};
use tonic::{Code, Status};
use zeroize::Zeroizing;

use super::caller::authenticate;
use crate::auth::authenticator::Authenticated;
use crate::error::call_error::{CallError, grpc_status};
use crate::error::protocol_error::ProtocolError;
use crate::observe::observation::Observation;
use crate::protocol::context::ApiContext;
use crate::request::body::BODY_BYTES_MAX;

pub(super) async fn answer(
    context: &ApiContext,
    operation: Operation,
    request: axum::extract::Request,
    observation: &mut Observation<'_>,
) -> axum::response::Response {
    let handler = Handler(Some((context, &mut *observation)));
    let mut grpc = Grpc::new(Messages(operation)).max_decoding_message_size(BODY_BYTES_MAX);
    let response = grpc.unary(handler, request).await;
    // tonic rejects a message that it cannot decode without calling the handler.
    if !observation.has_outcome() {
        observation.set_protocol_error(&decoding_error(response.headers()));
    }
    response.map(axum::body::Body::new)
}

fn decoding_error(headers: &http::HeaderMap) -> ProtocolError {
    match Status::from_header_map(headers) {
        Some(status) if status.code() == Code::OutOfRange => ProtocolError::RequestEntityTooLarge,
        status => ProtocolError::Serialization(SerializationError {
            message: status.map(|it| it.message().to_owned()),
        }),
    }
}

/// Handles one request. tonic's trait allows more, so the borrows are taken out of an option.
struct Handler<'a, 'o>(Option<(&'a ApiContext, &'a mut Observation<'o>)>);

impl<'a> UnaryService<Request> for Handler<'a, '_> {
    type Response = Response;
    type Future = BoxFuture<'a, Result<tonic::Response<Response>, Status>>;

    fn call(&mut self, request: tonic::Request<Request>) -> Self::Future {
        let (context, observation) = self.0.take().expect("a unary request is handled once");
        async move {
            let result = call(context, request, observation).await;
            result.map(tonic::Response::new).map_err(|error| {
                observation.set_error(error.code(), error.message().as_deref(), error.reason());
                grpc_status(&error)
            })
        }
        .boxed()
    }
}

async fn call(
    context: &ApiContext,
    request: tonic::Request<Request>,
    observation: &mut Observation<'_>,
) -> Result<Response, CallError> {
    let (metadata, extensions, request) = request.into_parts();
    let Authenticated {
        region,
        kms,
        caller,
    } = authenticate(
        &context.authenticator,
        (&metadata, &extensions),
        &observation.request_id,
        &mut observation.region,
    )?;
    context
        .execute((&region, &*kms), caller, request, observation)
        .await
}

#[derive(Clone, Copy)]
struct Messages(Operation);

impl Codec for Messages {
    type Encode = Response;
    type Decode = Request;
    type Encoder = Messages;
    type Decoder = Messages;

    fn encoder(&mut self) -> Messages {
        *self
    }

    fn decoder(&mut self) -> Messages {
        *self
    }
}

impl Encoder for Messages {
    type Item = Response;
    type Error = Status;

    fn encode(&mut self, response: Response, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        // It may be a plaintext key.
        to.put_slice(&Zeroizing::new(response.encode_proto()));
        Ok(())
    }
}

impl Decoder for Messages {
    type Item = Request;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Request>, Status> {
        let message = from.copy_to_bytes(from.remaining());
        match Request::decode_proto(self.0, message) {
            Ok(request) => Ok(Some(request)),
            Err(error) => Err(Status::internal(error.to_string())),
        }
    }
}
