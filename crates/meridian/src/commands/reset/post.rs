//! A `POST` without a body to a route of the front door, signed with the credentials of the
//! environment.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use http::{Method, StatusCode};
use http_body_util::BodyExt as _;
use serde_json::Value;
use tonic::transport::Endpoint;
use tower::ServiceExt as _;
use zeroize::Zeroizing;

use crate::cli::{DEFAULT_ENDPOINT, DEFAULT_REGIONS};
use crate::failure::advice;
use crate::signing::Credentials;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The first reset of a cluster with a data directory seeds it again, which may take minutes.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(600);

/// Returns the body of the answer, which may hold secrets.
///
/// # Errors
/// No cluster answers, or it refuses.
pub async fn post(endpoint: &str, path: &str) -> anyhow::Result<Zeroizing<Vec<u8>>> {
    let address = Endpoint::from_shared(endpoint.to_owned()).ok();
    let address = address.filter(|it| it.uri().scheme_str() == Some("http"));
    let address =
        address.with_context(|| format!("{endpoint:?} is not a URL such as {DEFAULT_ENDPOINT}"))?;
    let channel = address.connect_timeout(CONNECT_TIMEOUT).connect().await;
    let channel = channel.map_err(|_| {
        advice(
            format!("no cluster answers at {endpoint}"),
            "start one with `meridian up`, or name another with --endpoint or MERIDIAN_ENDPOINT",
        )
    })?;
    let mut request = http::Request::post(path).body(tonic::body::Body::empty())?;
    if let Some(credentials) = Credentials::from_environment() {
        let signed = (Method::POST, path, &[][..]);
        credentials.sign(request.headers_mut(), signed, endpoint, DEFAULT_REGIONS[0]);
    }
    let exchange = async {
        let (head, body) = channel.oneshot(request).await?.into_parts();
        let body = body.collect().await?.to_bytes();
        anyhow::Ok((head.status, Zeroizing::new(Vec::from(body))))
    };
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, exchange).await;
    let answer = answer.unwrap_or_else(|_| Err(anyhow!("no answer in time")));
    let (status, body) = answer.with_context(|| format!("calling {endpoint}{path}"))?;
    if status.is_success() {
        return Ok(body);
    }
    let refusal: Value = serde_json::from_slice(&body).unwrap_or_default();
    Err(match (refusal["error"].as_str(), status) {
        (Some(why), StatusCode::FORBIDDEN) => advice(
            why,
            "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the access key of a user with this right",
        ),
        (Some(why), _) => anyhow!("{why}"),
        (None, _) => anyhow!("{endpoint}{path} answers {status}: it may be an earlier release"),
    })
}
