//! Decides whether a request is for Meridian or for another AWS service.

use http::header::{AUTHORIZATION, HOST};
use http::{Request, Uri};
use meridian_kms::iam::{IAM_VERSION, STS_VERSION};

use crate::request::protocol::{is_grpc, kms_target};

/// The services that are answered here.
const SERVED: [&str; 3] = ["kms", "sts", "iam"];

/// LocalStack gives buckets, APIs and functions host names below this one.
const LOCALSTACK_DOMAIN: &str = ".localhost.localstack.cloud";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TargetService {
    Meridian,
    Other,
    /// The headers name no service, so the path or the body decides.
    Unknown,
}

/// A KMS request that was signed for another service still goes to KMS, which rejects it.
pub(crate) fn of<B>(request: &Request<B>) -> TargetService {
    let headers = request.headers();
    if kms_target(headers).is_some() || is_grpc(headers) {
        return TargetService::Meridian;
    }
    match signed_service(request) {
        Some(service) if SERVED.contains(&service) => TargetService::Meridian,
        Some(_) => TargetService::Other,
        None if has_s3_signature_v2(request) => TargetService::Other,
        None => TargetService::Unknown,
    }
}

/// The service that a signature of any version is for.
pub(crate) fn name<B>(request: &Request<B>) -> Option<&str> {
    signed_service(request).or(has_s3_signature_v2(request).then_some("s3"))
}

/// The service in the scope of a signature of version 4 or 4a, in the header or in a presigned URL.
pub(crate) fn signed_service<B>(request: &Request<B>) -> Option<&str> {
    let scope = match authorization(request).split_once("Credential=") {
        Some((_, scope)) => scope.split(',').next()?.rsplit('/').nth(1),
        None => {
            let scope = query_parameter(request.uri(), "X-Amz-Credential")?;
            let mut separators = ["%2F", "%2f", "/"].into_iter();
            separators.find_map(|it| scope.rsplit(it).nth(1))
        }
    };
    let is_name = |it: &&str| it.starts_with(|first: char| first.is_ascii_lowercase());
    // An incomplete scope names no service.
    let is_complete = authorization(request).contains("/aws4_request")
        || request
            .uri()
            .query()
            .is_some_and(|it| it.contains("aws4_request"));
    scope.map(str::trim).filter(|it| is_complete && is_name(it))
}

/// boto3 presigns URLs for S3 in this way by default.
pub(crate) fn has_s3_signature_v2<B>(request: &Request<B>) -> bool {
    let has = |name| query_parameter(request.uri(), name).is_some();
    authorization(request).starts_with("AWS ") || (has("AWSAccessKeyId") && !has("Action"))
}

/// Whether the host name is that of a resource of another service, whatever the path.
pub(crate) fn has_host_of_other_service<B>(request: &Request<B>) -> bool {
    let host = request.headers().get(HOST).and_then(|it| it.to_str().ok());
    let host = host.or(request.uri().host()).unwrap_or_default();
    let subdomain = host.split_once(LOCALSTACK_DOMAIN).map(|it| it.0);
    subdomain.is_some_and(|it| !SERVED.contains(&it.split('.').next().unwrap_or_default()))
}

/// Whether the parameters of an unsigned request in the query protocol are for IAM or STS.
pub(crate) fn is_form_for_identity_service(form: &[u8]) -> bool {
    let mut parameters = form_urlencoded::parse(form);
    parameters
        .any(|(name, value)| name == "Version" && [IAM_VERSION, STS_VERSION].contains(&&*value))
}

/// The same for parameters in the URL.
pub(crate) fn is_url_for_identity_service(uri: &Uri) -> bool {
    is_form_for_identity_service(uri.query().unwrap_or_default().as_bytes())
}

fn authorization<B>(request: &Request<B>) -> &str {
    let header = request.headers().get(AUTHORIZATION);
    header.and_then(|it| it.to_str().ok()).unwrap_or_default()
}

fn query_parameter<'a>(uri: &'a Uri, name: &str) -> Option<&'a str> {
    let mut parameters = uri.query()?.split('&');
    parameters.find_map(|it| it.strip_prefix(name)?.strip_prefix('='))
}

#[cfg(test)]
mod tests {
    use super::TargetService::{Meridian, Other, Unknown};
    use super::*;

    #[test]
    fn the_scope_of_a_signature_names_the_service() {
        for (scope, expected) in [
            ("test/20260101/us-east-1/s3/aws4_request", Other),
            ("test/20260101/s3/aws4_request", Other),
            ("test/20260101/us-east-1/kms/aws4_request", Meridian),
            ("test/20260101/us-east-1/sts/aws4_request", Meridian),
            ("test/20260101/us-east-1/sts", Unknown),
        ] {
            let value = format!("AWS4-HMAC-SHA256 Credential={scope}, Signature=1");
            let request = Request::post("/").header(AUTHORIZATION, value).body(());
            assert_eq!(of(&request.unwrap()), expected, "{scope}");
        }
    }

    #[test]
    fn a_presigned_url_names_the_service() {
        for (uri, expected) in [
            (
                "/b/k?X-Amz-Credential=a%2F20260101%2Fr%2Fs3%2Faws4_request&a=b",
                Other,
            ),
            ("/b/k?X-Amz-Credential=a/20260101/r/s3/aws4_request", Other),
            (
                "/?X-Amz-Credential=a%2f20260101%2fr%2fsts%2faws4_request",
                Meridian,
            ),
            ("/events/now?AWSAccessKeyId=a&Signature=b&Expires=1", Other),
            ("/health", Unknown),
        ] {
            let request = Request::get(uri).body(()).unwrap();
            assert_eq!(of(&request), expected, "{uri}");
        }
    }
}
