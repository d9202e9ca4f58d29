//! ListKeyPolicies: a key has one policy, and another if it is shared.

use meridian_proto::v1::{ListKeyPoliciesRequest, ListKeyPoliciesResponse};

use crate::access::{policy, resource_share};
use crate::error::KmsError;
use crate::page;
use crate::region::Region;
use crate::request::{Context, Operation};

/// Lists the names.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &ListKeyPoliciesRequest,
) -> Result<ListKeyPoliciesResponse, KmsError> {
    let limit = page::limit(request.limit, 100, &request.marker)?;
    let key = region.admit(cx, Operation::ListKeyPolicies, &request.key_id)?;
    let after: Option<String> = page::position(&request.marker)?;
    let shared = (!key.consumers.is_empty()).then_some(resource_share::POLICY_NAME);
    let rest = shared.into_iter().chain([policy::NAME]);
    let rest = rest.filter(|name| after.as_deref().is_none_or(|after| *name > after));
    let page = page::take(rest, limit, |name| (*name).to_owned());
    Ok(ListKeyPoliciesResponse {
        policy_names: page.items.into_iter().map(Into::into).collect(),
        truncated: Some(page.next_marker.is_some()),
        next_marker: page.next_marker,
    })
}
