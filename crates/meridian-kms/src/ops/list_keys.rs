//! ListKeys: the account's keys in this region, sorted by key ID, and those that other
//! accounts share with it. No page has both.

use meridian_proto::v1::{KeyListEntry, ListKeysRequest, ListKeysResponse};

use crate::arn::{KeyId, KeyRef};
use crate::error::KmsError;
use crate::page;
use crate::region::Region;
use crate::request::Context;

/// Lists one page.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &ListKeysRequest,
) -> Result<ListKeysResponse, KmsError> {
    let account = cx.caller.account;
    let limit = page::limit(request.limit, 100, &request.marker)?;
    let asked = |owner: &str| request.resource_owners.iter().any(|it| it == owner);
    let shared = asked("OTHER_ACCOUNTS_VIA_RAM");
    let own = asked("SELF") || !shared;
    let after = position(&request.marker, own, shared)?;

    let is_own = |key: &KeyRef| key.account == account;
    let first = KeyRef {
        account,
        id: after.filter(is_own).map_or(KeyId::LOWEST, |key| key.id),
    };
    let own_keys = region.keys().range(first..).map(|(key, _)| *key);
    let own_keys = own_keys.take_while(|key| own && is_own(key));
    let others = shared.then(|| region.keys().values()).into_iter().flatten();
    let others = others.filter(|key| !is_own(&key.key) && key.consumers.contains(&account));
    let place = |key: &KeyRef| (!is_own(key), *key);
    let rest = own_keys.chain(others.map(|key| key.key));
    let rest = rest.filter(|key| after.is_none_or(|after| place(key) > place(&after)));

    let rest: Vec<KeyRef> = rest.take(limit.items + 1).collect();
    let same_owner = |key: &&KeyRef| is_own(key) == is_own(&rest[0]);
    let alike = rest.iter().take_while(same_owner).count();
    let page = page::take(rest.iter(), limit.at_most(alike), |key| {
        marker(key, own, shared)
    });
    Ok(ListKeysResponse {
        keys: page.items.iter().map(|key| entry(key, region)).collect(),
        truncated: Some(page.next_marker.is_some()),
        next_marker: page.next_marker,
    })
}

/// What a marker stands for: whose keys the list has, and the last one of the page before.
fn marker(key: &KeyRef, own: bool, shared: bool) -> String {
    format!("{own} {shared} {key}")
}

fn position(marker: &Option<String>, own: bool, shared: bool) -> Result<Option<KeyRef>, KmsError> {
    let Some(text) = page::position::<String>(marker)? else {
        return Ok(None);
    };
    let key = text.rsplit(' ').next().and_then(|key| key.parse().ok());
    let key = key.filter(|key| self::marker(key, own, shared) == text);
    key.map(Some).ok_or_else(page::invalid_marker)
}

fn entry(key: &KeyRef, region: &Region) -> KeyListEntry {
    KeyListEntry {
        key_id: Some(key.id.to_string()),
        key_arn: Some(key.arn(region.name())),
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::ListKeysRequest;

    use crate::fixture::{TestRegion, refusal};

    #[test]
    fn all_keys_of_the_account_are_listed_page_by_page_in_every_state() {
        let mut us = TestRegion::new("us-east-1");
        let mut keys = vec![us.create(), us.create_external(true), us.create()];
        us.schedule_deletion(&keys[0]).unwrap();
        us.caller.account = "999999999999".parse().unwrap();
        us.create();
        us.caller.account = crate::fixture::ACCOUNT.parse().unwrap();
        keys.sort();
        let mut seen = Vec::new();
        let mut marker = None;
        loop {
            let request = ListKeysRequest {
                limit: Some(2),
                marker,
                ..Default::default()
            };
            let page = us.call(request).unwrap();
            assert_eq!(page.truncated, Some(page.next_marker.is_some()));
            for entry in page.keys {
                let id = entry.key_id.unwrap();
                assert_eq!(entry.key_arn, Some(us.arn(&id)));
                seen.push(id);
            }
            marker = page.next_marker;
            if marker.is_none() {
                break;
            }
        }
        seen.sort();
        assert_eq!(seen, keys);
    }

    #[test]
    fn foreign_markers_are_refused() {
        let mut us = TestRegion::new("us-east-1");
        let request = ListKeysRequest {
            marker: Some("zzz".into()),
            ..Default::default()
        };
        assert_eq!(refusal(us.call(request)), "InvalidMarkerException");
    }
}
