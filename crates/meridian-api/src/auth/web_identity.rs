//! The caller and the region of AssumeRoleWithWebIdentity, which has no signature to name them.

use http::header::{AUTHORIZATION, HOST};
use http::request::Parts;
use meridian_kms::iam::{QueryRequest, WebIdentityUser};
use meridian_kms::{Caller, RegionName};

use crate::auth::authenticator::Authenticator;
use crate::auth::sigv4::Credential;
use crate::backend::regions::Regions;
use crate::request::client::client_info;

/// The region of STS's global endpoint.
const GLOBAL_REGION: &str = "us-east-1";

/// The caller is only for logs and faults: the region validates the token. `None` if the port serves
/// no region.
pub(crate) fn unverified_caller(
    authenticator: &Authenticator,
    head: &Parts,
    request: &QueryRequest,
    request_id: &str,
) -> Option<(Caller, RegionName)> {
    let region = region(&authenticator.regions, head)?;
    let account = request
        .get("RoleArn")
        .and_then(|it| it.split(':').nth(4)?.parse().ok());
    let user = WebIdentityUser::of(request);
    let mut caller = Caller {
        account: account.unwrap_or(authenticator.default_account),
        principal: user.map_or_else(|| "anonymous".to_owned(), |it| it.principal_id()),
        request_id: request_id.to_owned(),
        invocation: authenticator.invocation_id(&head.headers),
        issued: None,
        client: client_info(&head.headers, &head.extensions),
    };
    caller.client.signed_region = Some(region.clone());
    Some((caller, region))
}

/// The region of a host such as `sts.eu-west-1.amazonaws.com`, or of a signature, which some clients
/// send anyway. Otherwise the port decides.
fn region(regions: &Regions, head: &Parts) -> Option<RegionName> {
    let host = head.headers.get(HOST).and_then(|it| it.to_str().ok());
    let in_host = host.or(head.uri.host()).and_then(|it| it.split('.').nth(1));
    let signed = Credential::parse(head.headers.get(AUTHORIZATION)).ok();
    let served = regions.names();
    let named = [in_host, signed.map(|it| it.region), Some(GLOBAL_REGION)]
        .into_iter()
        .flatten()
        .find_map(|name| served.iter().find(|it| *it == name));
    named.or(served.first())?.parse().ok()
}
