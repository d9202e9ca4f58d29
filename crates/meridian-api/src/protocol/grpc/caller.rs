//! Finds the caller and the region of a gRPC request. A signature names both, even if it is not
//! verified. Without one, two metadata entries do:
//!
//! * `x-meridian-region`: required if the port serves several regions. If the signature is
//!   verified, it must name the same region.
//! * `x-meridian-account`: twelve digits, by default the default account. The caller is its root.

use http::header::AUTHORIZATION;
use http::request::Parts;
use http::{HeaderMap, HeaderName};
use meridian_kms::{AccountId, Caller, ErrorCode, KmsError, RegionName};

use super::signature::Signed;
use crate::auth::authenticator::{Authenticated, Authenticator};
use crate::auth::sigv4::{self, Credential};
use crate::backend::regions::Regions;
use crate::request::client::client_info;

pub(super) const REGION: &str = "x-meridian-region";
const ACCOUNT: HeaderName = HeaderName::from_static("x-meridian-account");

/// Sets `observed_region` as soon as the region is known, so that later errors are counted there.
///
/// # Errors
/// ValidationException, which says what to send.
pub(super) fn authenticate(
    authenticator: &Authenticator,
    head: &Parts,
    request_id: &str,
    observed_region: &mut Option<RegionName>,
) -> Result<Authenticated, KmsError> {
    let (metadata, extensions) = (&head.headers, &head.extensions);
    let regions = &authenticator.regions;
    let signed = extensions.get::<Signed>();
    let claimed = match signed {
        Some(_) => None,
        // An open cluster ignores a malformed header.
        None => Credential::parse(metadata.get(AUTHORIZATION)).ok(),
    };
    let named = metadata.get(REGION).map(|value| value.to_str().ok());
    let (region, kms) = match (signed, named) {
        (Some(signed), None) => regions.get(signed.region.as_str()),
        (Some(signed), Some(name)) if name != Some(signed.region.as_str()) => None,
        (None, None) => match &claimed {
            Some(credential) => regions.get(credential.region),
            None => regions.only(),
        },
        (_, Some(name)) => name.and_then(|name| regions.get(name)),
    }
    .ok_or_else(|| KmsError::validation(unknown_region_message(regions)))?;
    *observed_region = Some(region.clone());
    let default_account = authenticator.default_account;
    let mut caller = match signed {
        Some(signed) => Caller {
            request_id: request_id.to_owned(),
            ..signed.caller.clone()
        },
        None if authenticator.is_open() => match claimed {
            Some(credential) if !metadata.contains_key(ACCOUNT) => {
                credential.caller(default_account, &region, request_id)
            }
            _ => sigv4::root(
                account(metadata)?.unwrap_or(default_account),
                &region,
                request_id,
            ),
        },
        // Only if a request has bypassed the verification.
        None => return Err(KmsError::bare(ErrorCode::AccessDeniedException)),
    };
    caller.invocation = authenticator.invocation_id(metadata);
    if signed.is_none() {
        caller.client = client_info(metadata, extensions);
    }
    Ok(Authenticated {
        region,
        kms,
        caller,
    })
}

fn account(metadata: &HeaderMap) -> Result<Option<AccountId>, KmsError> {
    let Some(value) = metadata.get(ACCOUNT) else {
        return Ok(None);
    };
    let account = value.to_str().ok().and_then(|text| text.parse().ok());
    account.map(Some).ok_or_else(|| {
        KmsError::validation(format!("The metadata entry {ACCOUNT} must be 12 digits."))
    })
}

pub(super) fn unknown_region_message(regions: &Regions) -> String {
    let names = regions.names().join(", ");
    format!("The metadata entry {REGION} must name a region that is served here: {names}.")
}
