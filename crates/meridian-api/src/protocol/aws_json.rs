//! AWS JSON 1.1: `POST /` with the operation in `X-Amz-Target`.
//!
//! Like AWS, it checks the transport, the Authorization header, the JSON types and the constraints,
//! in this order, before it calls the region.

use std::borrow::Cow;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, EXPIRES, PRAGMA};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use meridian_kms::{Operation, Reason, Request};
use tower::BoxError;

use crate::auth::authenticator::Authenticated;
use crate::error::call_error::{CallError, DEFINITE, ResetConnection, http_status};
use crate::error::message_size::http_message;
use crate::error::protocol_error::ProtocolError;
use crate::observe::observation::Observation;
use crate::protocol::context::ApiContext;
use crate::request::body::{self, malformed};
use crate::request::protocol::kms_target;
use crate::request::request_id::{REQUEST_ID, RequestId};

const MEDIA_TYPE: &str = "application/x-amz-json-1.1";

/// AWS sends these with every response.
const RESPONSE_HEADERS: [(HeaderName, HeaderValue); 4] = [
    (CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE)),
    (
        CACHE_CONTROL,
        HeaderValue::from_static("no-cache, no-store, must-revalidate, private"),
    ),
    (EXPIRES, HeaderValue::from_static("0")),
    (PRAGMA, HeaderValue::from_static("no-cache")),
];

/// Answers `POST /`, and rejects any other request as an unknown operation.
pub(super) async fn answer<B>(
    context: &ApiContext,
    head: &mut Parts,
    body: B,
    observation: &mut Observation<'_>,
) -> Response
where
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>>,
{
    match call(context, head, body, observation).await {
        Ok(json) => {
            // hyper parses the next request into the map of this response, which saves allocations.
            let mut headers = std::mem::take(&mut head.headers);
            headers.clear();
            respond(headers, json.map(Bytes::from), observation.request_id)
        }
        Err(error) => {
            observation.set_error(error.code(), error.message().as_deref(), error.reason());
            error_response(&error, observation.request_id)
        }
    }
}

/// The JSON of the response, or `None` where AWS sends an empty body.
async fn call<B>(
    context: &ApiContext,
    head: &Parts,
    body: B,
    observation: &mut Observation<'_>,
) -> Result<Option<String>, JsonError>
where
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>>,
{
    let authenticator = &context.authenticator;
    // A request that was written by hand may have any JSON media type, and no body.
    let is_unsigned = authenticator.is_accepted_unsigned(head);
    let operation = operation(head, is_unsigned).ok_or(ProtocolError::UnknownOperation)?;
    observation.operation = operation.name();
    let body = body::read(body).await?;

    let Authenticated {
        region,
        kms,
        caller,
    } = authenticator
        .authenticate(head, &body, &observation.request_id)
        .await?;
    observation.region = Some(region.clone());

    let json: &[u8] = if is_unsigned && body.is_empty() {
        b"{}"
    } else {
        &body
    };
    let request = decode(operation, json)?;
    let response = context
        .execute((&region, &*kms), caller, request, observation)
        .await?;
    Ok(response.encode_json())
}

/// The operation, if the request is AWS JSON 1.1 at all.
fn operation(head: &Parts, accepts_any_json: bool) -> Option<Operation> {
    if head.method != Method::POST || head.uri.path() != "/" {
        return None;
    }
    let content_type = head.headers.get(CONTENT_TYPE)?;
    if content_type != MEDIA_TYPE {
        let media_type = content_type.to_str().ok()?.split(';').next()?;
        let is_json = accepts_any_json && media_type.contains("json");
        if !is_json && !media_type.trim_end().eq_ignore_ascii_case(MEDIA_TYPE) {
            return None;
        }
    }
    Operation::from_name(kms_target(&head.headers)?)
}

fn decode(operation: Operation, body: &[u8]) -> Result<Request, ProtocolError> {
    // One check of the whole body is faster than one for each string.
    let text = std::str::from_utf8(body).map_err(|_| malformed())?;
    let json = serde_json::from_str(text).map_err(|_| malformed())?;
    Request::decode_json(operation, &json).map_err(ProtocolError::Serialization)
}

pub(super) enum JsonError {
    Protocol(ProtocolError),
    Call(CallError),
}

impl From<ProtocolError> for JsonError {
    fn from(error: ProtocolError) -> JsonError {
        JsonError::Protocol(error)
    }
}

impl From<CallError> for JsonError {
    fn from(error: CallError) -> JsonError {
        JsonError::Call(error)
    }
}

impl JsonError {
    fn code(&self) -> &'static str {
        match self {
            JsonError::Protocol(error) => error.code(),
            JsonError::Call(error) => error.code(),
        }
    }

    fn message(&self) -> Option<Cow<'_, str>> {
        match self {
            JsonError::Protocol(error) => error.message().map(Cow::Borrowed),
            JsonError::Call(error) => error.message(),
        }
    }

    fn reason(&self) -> Option<&Reason> {
        match self {
            JsonError::Protocol(_) => None,
            JsonError::Call(error) => error.reason(),
        }
    }
}

pub(super) fn error_response(error: &JsonError, request_id: RequestId) -> Response {
    let mut body = format!(r#"{{"__type":"{}""#, error.code());
    if let Some(message) = error.message() {
        body.push_str(r#","message":"#);
        body.push_str(&serde_json::Value::from(http_message(&message)).to_string());
    }
    body.push('}');
    let (status, is_definite) = match error {
        JsonError::Protocol(error) => (error.http_status(), true),
        JsonError::Call(error) => (http_status(error), error.is_definite()),
    };
    let mut response = respond(HeaderMap::new(), Some(body.into()), request_id);
    *response.status_mut() = status;
    let definite = HeaderValue::from_static(if is_definite { "true" } else { "false" });
    response.headers_mut().insert(DEFINITE, definite);
    if matches!(error, JsonError::Call(CallError::Reset)) {
        response.extensions_mut().insert(ResetConnection);
    }
    response
}

/// hyper adds the date and the length, except the length of an empty body over HTTP/2.
fn respond(mut headers: HeaderMap, body: Option<Bytes>, request_id: RequestId) -> Response {
    for (name, value) in RESPONSE_HEADERS {
        headers.insert(name, value);
    }
    if body.is_none() {
        headers.insert(CONTENT_LENGTH, HeaderValue::from_static("0"));
    }
    let name = const { HeaderName::from_static(REQUEST_ID) };
    headers.insert(name, request_id.to_header());
    let mut response = Response::new(body.map_or_else(Body::empty, Body::from));
    *response.headers_mut() = headers;
    response
}
