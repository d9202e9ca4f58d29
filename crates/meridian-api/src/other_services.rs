//! `OtherServices`: passes on what is for other services of AWS, so that an application has one
//! endpoint for all of them. Without them, such a request is refused in a form that its client reads.

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONNECTION, HOST};
use http::uri::{PathAndQuery, Scheme};
use http::{HeaderValue, Request, StatusCode, Uri, Version};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use tower::BoxError;

use crate::request_id::{self, REQUEST_ID};
use crate::{aws_json, aws_query, grpc};

/// The services that are answered here.
const SERVED: [&str; 3] = ["kms", "sts", "iam"];

/// It has nothing in it that JSON or XML would have to escape.
const NOT_SERVED: &str = "This endpoint is Meridian, which serves KMS, STS and IAM. To pass calls for \
                          other services on to another emulator, start it with --others URL.";

#[derive(Clone)]
pub struct OtherServices {
    endpoint: Uri,
    client: Client<HttpConnector, Body>,
}

impl OtherServices {
    /// Those that answer at this URL, which begins with `http://`.
    pub fn at(endpoint: Uri) -> OtherServices {
        let client = Client::builder(TokioExecutor::new()).build_http();
        OtherServices { endpoint, client }
    }

    /// Passes a request on, and its answer back.
    pub(crate) async fn answer<B>(&self, request: Request<B>) -> Response
    where
        B: http_body::Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
    {
        let answered = self.client.request(self.readdressed(request)).await;
        match answered {
            Ok(response) => response.map(Body::new).into_response(),
            Err(error) => {
                let endpoint = &self.endpoint;
                tracing::warn!(%endpoint, %error, "the other services of AWS do not answer");
                let why =
                    format!("{endpoint}, which answers for other services, does not: {error}");
                (StatusCode::BAD_GATEWAY, why).into_response()
            }
        }
    }

    /// The same request at their endpoint. The host stays, since it is signed.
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

/// Whether a request was signed for another service. A call of KMS with such a signature is left to
/// KMS, which refuses it.
pub(crate) fn is_for_them<B>(request: &Request<B>) -> bool {
    let headers = request.headers();
    aws_json::target(headers).is_none()
        && !grpc::is_grpc(headers)
        && service(request).is_some_and(|service| !SERVED.contains(&service))
}

/// Says what is served here, in the protocol of the service that the request is for.
pub(crate) async fn refuse<B>(request: Request<B>) -> Response
where
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>>,
{
    let error = |code| format!("<Error><Code>{code}</Code><Message>{NOT_SERVED}</Message></Error>");
    let invalid = error("InvalidAction");
    let (media_type, text) = match (service(&request), aws_query::is_form(request.headers())) {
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
    // Only so that the client gets to read the answer, which is the same for every body.
    let _ = aws_json::read(request.into_body()).await;
    let request_id = request_id::fresh();
    let headers = [
        ("content-type", media_type),
        (REQUEST_ID, &request_id),
        (aws_json::DEFINITE, "true"),
    ];
    (StatusCode::BAD_REQUEST, headers, text).into_response()
}

/// The service in the scope of a signature, which is in the headers or, if somebody signed a link,
/// in the address.
fn service<B>(request: &Request<B>) -> Option<&str> {
    let header = request.headers().get(AUTHORIZATION);
    let header = header.and_then(|it| it.to_str().ok()).unwrap_or_default();
    let scope = match header.split_once("Credential=") {
        Some((_, scope)) => scope.split(',').next()?.split('/').nth(3),
        None => {
            let query = request.uri().query()?;
            let (_, scope) = query.split_once("X-Amz-Credential=")?;
            scope.split('&').next()?.split("%2F").nth(3)
        }
    };
    scope.map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scope_of_a_signature_says_whose_a_request_is() {
        let signed = |scope: &str| {
            let value =
                format!("AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=1");
            let request = Request::post("/").header(AUTHORIZATION, value).body(());
            is_for_them(&request.unwrap())
        };
        assert!(signed("test/20260101/us-east-1/s3/aws4_request"));
        assert!(!signed("test/20260101/us-east-1/kms/aws4_request"));
        assert!(!signed("test/20260101/us-east-1/sts/aws4_request"));
        let link =
            "/bucket/it?X-Amz-Credential=test%2F20260101%2Fus-east-1%2Fs3%2Faws4_request&a=b";
        assert!(is_for_them(&Request::get(link).body(()).unwrap()));
        assert!(!is_for_them(&Request::get("/health").body(()).unwrap()));
    }
}
