//! Requests to the HTTP routes of a cluster, and of `meridian test`.

use std::time::{SystemTime, UNIX_EPOCH};

use meridian_iam::signature::{Signature, SignedRequest, amz_date};
use serde_json::Value;
use ureq::http::{HeaderValue, Request};

use crate::{Error, REGIONS};

/// Sends a JSON document, and returns the response's. It never goes through `HTTP_PROXY`.
pub(crate) fn send(method: &str, url: &str, body: Option<&Value>) -> Result<Value, Error> {
    let mut request = Request::builder()
        .method(method)
        .uri(url)
        .header("content-type", "application/json")
        .body(body.map(Value::to_string).unwrap_or_default())
        .map_err(ureq::Error::from)?;
    sign(&mut request);
    let config = ureq::Agent::config_builder()
        .http_status_as_error(false)
        .proxy(None);
    let mut response = ureq::Agent::from(config.build()).run(request)?;
    let text = response.body_mut().read_to_string()?;
    let document: Value = serde_json::from_str(&text).unwrap_or_default();
    match (document["error"].as_str(), response.status()) {
        (Some(why), _) => Err(Error::Refused(why.to_owned())),
        (None, status) if status.is_success() => Ok(document),
        (None, status) => Err(Error::Refused(format!("{method} {url}: {status} {text}"))),
    }
}

/// A JSON string, or the empty one.
pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// The elements of a JSON array.
pub(crate) fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Shows the cluster who calls, if the environment has credentials. Most clusters do not ask.
fn sign(request: &mut Request<String>) -> Option<()> {
    let set = |name| std::env::var(name).ok().filter(|it| !it.is_empty());
    let (id, secret) = (set("AWS_ACCESS_KEY_ID")?, set("AWS_SECRET_ACCESS_KEY")?);
    let token = set("AWS_SESSION_TOKEN");
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    let date = amz_date(i64::try_from(now.as_millis()).ok()?);
    let host = request.uri().authority()?.to_string();
    let mut headers = vec![("host", host.as_bytes()), ("x-amz-date", date.as_bytes())];
    headers.extend(
        token
            .iter()
            .map(|it| ("x-amz-security-token", it.as_bytes())),
    );
    let names: Vec<&str> = headers.iter().map(|(name, _)| *name).collect();
    let unsigned = Signature {
        date: &date[..8],
        region: REGIONS[0],
        service: "kms",
        signed_headers: &names.join(";"),
        signature: "",
    };
    let signing = SignedRequest {
        method: request.method().as_str(),
        path: request.uri().path(),
        query: request.uri().query().unwrap_or_default(),
        headers: &headers,
        body: request.body().as_bytes(),
    };
    let authorization = unsigned.authorization(&signing, (&id, secret.as_bytes()));
    let sent = [
        ("authorization", Some(authorization)),
        ("x-amz-date", Some(date)),
        ("x-amz-security-token", token),
    ];
    for (name, value) in sent {
        if let Some(value) = value {
            let value = HeaderValue::try_from(value).ok()?;
            request.headers_mut().insert(name, value);
        }
    }
    Some(())
}
