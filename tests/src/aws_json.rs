//! One KMS request over AWS JSON.

use meridian_proto::{AwsJson, Json};

use crate::failure::Failure;
use crate::http;

/// Sends a request without a valid signature, which a cluster on loopback accepts.
pub(crate) async fn call<Response: AwsJson>(
    address: &str,
    region: &str,
    operation: &str,
    request: impl AwsJson,
) -> Result<Response, Failure> {
    let credential = format!("test/20260101/{region}/kms/aws4_request");
    let headers = format!(
        "Content-Type: application/x-amz-json-1.1\r\n\
         X-Amz-Target: TrentService.{operation}\r\n\
         Authorization: AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders=host, Signature=0\r\n"
    );
    let response = http::send(address, "POST /", &headers, &request.to_json()).await;
    let (status, body) = response.map_err(|error| Failure::Unknown(error.to_string()))?;
    let unknown = || Failure::Unknown(format!("HTTP {status}: {body}"));
    let json: Json<'_> = serde_json::from_str(&body).map_err(|_| unknown())?;
    let text = |name| json.get(name).as_str().unwrap_or_default().to_owned();
    match status {
        200 => Response::from_json(&json).map_err(|_| unknown()),
        400 => Err(Failure::Refused {
            code: text("__type"),
            message: text("message"),
        }),
        _ => Err(unknown()),
    }
}
