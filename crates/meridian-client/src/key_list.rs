//! Lists the keys and the aliases of a region, across all pages.

use meridian_proto::v1::{
    ListAliasesRequest, ListAliasesResponse, ListKeysRequest, ListKeysResponse,
};

use crate::call_failed::CallFailed;
use crate::region::Region;
use crate::retry;

pub async fn key_ids(region: &Region) -> Result<Vec<String>, CallFailed> {
    let (mut ids, mut marker) = (Vec::new(), None);
    loop {
        let request = ListKeysRequest {
            limit: Some(1000),
            marker,
            ..Default::default()
        };
        let ListKeysResponse {
            keys, next_marker, ..
        } = retry::idempotent(region, async |it| it.list_keys(request.clone()).await).await?;
        ids.extend(keys.into_iter().filter_map(|key| key.key_id));
        if next_marker.is_none() {
            return Ok(ids);
        }
        marker = next_marker;
    }
}

/// Pairs of a key ID and an alias, for one key or for all.
pub async fn aliases(
    region: &Region,
    key_id: Option<&str>,
) -> Result<Vec<(String, String)>, CallFailed> {
    let (mut found, mut marker) = (Vec::new(), None);
    loop {
        let request = ListAliasesRequest {
            limit: Some(100),
            marker,
            key_id: key_id.map(str::to_owned),
        };
        let ListAliasesResponse {
            aliases,
            next_marker,
            ..
        } = retry::idempotent(region, async |it| it.list_aliases(request.clone()).await).await?;
        let named = aliases.into_iter();
        found.extend(named.filter_map(|alias| Some((alias.target_key_id?, alias.alias_name?))));
        if next_marker.is_none() {
            return Ok(found);
        }
        marker = next_marker;
    }
}
