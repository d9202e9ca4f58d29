//! `OtherServices`: forwards requests for other AWS services to another emulator, so that an
//! application needs one endpoint. Without one, they are rejected in their own protocol.

use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures::future::BoxFuture;
use http::header::{CONNECTION, CONTENT_TYPE, HOST};
use http::uri::{PathAndQuery, Scheme};
use http::{HeaderValue, Method, Request, StatusCode, Uri, Version};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use tower::BoxError;

use crate::error::call_error::DEFINITE;
use crate::request::body;
use crate::request::protocol::is_form;
use crate::request::request_id::{self, REQUEST_ID};
use crate::routing::target_service;

/// How long the other emulator may take for a request of our own, such as a reset.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);

/// It contains nothing that JSON or XML would have to escape.
const NOT_SERVED: &str = "This endpoint is Meridian, which serves KMS, STS and IAM. To pass calls for \
                          other services on to another emulator, start it with --others URL.";

#[derive(Clone)]
pub struct OtherServices {
    endpoint: Uri,
    client: Client<HttpConnector, Body>,
}

impl OtherServices {
    /// The emulator at this `http://` URL.
    pub fn at(endpoint: Uri) -> OtherServices {
        let client = Client::builder(TokioExecutor::new()).build_http();
        OtherServices { endpoint, client }
    }

    /// Sends a request of our own, with a JSON body or an empty one.
    ///
    /// # Errors
    /// The request fails or times out.
    pub async fn send(
        &self,
        method: Method,
        path: &'static str,
        body: String,
    ) -> Result<(), String> {
        let mut request = Request::new(Body::from(body));
        *request.method_mut() = method;
        *request.uri_mut() = Uri::from_static(path);
        let json = HeaderValue::from_static("application/json");
        request.headers_mut().insert(CONTENT_TYPE, json);
        let request = self.readdressed(request);
        let what = format!("{} {}", request.method(), request.uri());
        match tokio::time::timeout(SEND_TIMEOUT, self.client.request(request)).await {
            Ok(Ok(response)) if response.status().is_success() => Ok(()),
            Ok(Ok(response)) => Err(format!("{what} returned {}", response.status())),
            Ok(Err(error)) => Err(format!("{what} failed: {error}")),
            Err(_) => Err(format!("{what} timed out")),
        }
    }

    /// Forwards a request that one of our own routes has received.
    pub fn forward(&self, request: Request<Body>) -> BoxFuture<'_, Response> {
        Box::pin(self.answer(request))
    }

    /// Forwards a request, and returns the response.
    pub(crate) async fn answer<B>(&self, request: Request<B>) -> Response
    where
        B: http_body::Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
    {
        let answered = self.client.request(self.readdressed(request)).await;
        match answered {
            Ok(response) => response.map(Body::new).into_response(),
            Err(error) => {
                let endpoint = &self.endpoint;
                tracing::warn!(%endpoint, %error, "the emulator for other services is unreachable");
                let why = format!(
                    "The emulator for other services at {endpoint} is unreachable: {error}"
                );
                (StatusCode::BAD_GATEWAY, why).into_response()
            }
        }
    }

    /// Addresses a request to the emulator. The Host header stays, because it is signed.
    fn readdressed<B>(&self, request: Request<B>) -> Request<Body>
    where
        B: http_body::Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
    {
        let mut request = request.map(Body::new);
        let host = request.uri().authority().map(|it| it.as_str().to_owned());
        if let Some(host) = host.and_then(|host| HeaderValue::try_from(host).ok()) {
            request.headers_mut().entry(HOST).or_insert(host);
        }
        request.headers_mut().remove(CONNECTION);
        let mut parts = self.endpoint.clone().into_parts();
        parts.scheme = Some(Scheme::HTTP);
        parts.path_and_query = request.uri().path_and_query().cloned();
        parts
            .path_and_query
            .get_or_insert(PathAndQuery::from_static("/"));
        if let Ok(uri) = Uri::from_parts(parts) {
            *request.uri_mut() = uri;
        }
        *request.version_mut() = Version::HTTP_11;
        request
    }
}

/// Says what is served here, in the protocol of the service that the request is for.
pub(crate) async fn refuse<B>(request: Request<B>) -> Response
where
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>>,
{
    let error = |code| format!("<Error><Code>{code}</Code><Message>{NOT_SERVED}</Message></Error>");
    let invalid = error("InvalidAction");
    let service = target_service::name(&request);
    let (media_type, text) = match (service, is_form(request.headers())) {
        (Some("s3"), _) => ("text/xml", error("NotImplemented")),
        (Some("ec2"), _) => (
            "text/xml",
            format!("<Response><Errors>{invalid}</Errors></Response>"),
        ),
        (Some("cloudfront" | "route53"), _) | (_, true) => (
            "text/xml",
            format!("<ErrorResponse>{invalid}</ErrorResponse>"),
        ),
        _ => (
            "application/json",
            format!(r#"{{"__type":"UnknownOperationException","message":"{NOT_SERVED}"}}"#),
        ),
    };
    // A client that is still sending might not see the response.
    let _ = body::read(request.into_body()).await;
    let request_id = request_id::fresh();
    let headers = [
        ("content-type", media_type),
        (REQUEST_ID, &request_id),
        (DEFINITE, "true"),
    ];
    (StatusCode::BAD_REQUEST, headers, text).into_response()
}
