//! ListKeys: the account's keys in this region, oldest first, and those that other
//! accounts share with it. No page has both.

use meridian_proto::v1::{KeyListEntry, ListKeysRequest, ListKeysResponse};

use crate::arn::{AccountId, KeyId, KeyRef};
use crate::error::KmsError;
use crate::page;
use crate::region::Region;
use crate::request::Context;
use crate::time::Timestamp;

/// The sort order. Key IDs are random, so an order by ID alone would differ between test runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    is_shared: bool,
    created: Timestamp,
    key: KeyRef,
}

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
    let after = position(&request.marker, account, own, shared)?;

    let first = KeyRef {
        account,
        id: KeyId::LOWEST,
    };
    let own_keys = region.keys().range(first..).map(|(_, key)| key);
    let own_keys = own_keys.take_while(|it| own && it.key.account == account);
    let others = shared.then(|| region.keys().values()).into_iter().flatten();
    let others = others.filter(|it| it.key.account != account && it.consumers.contains(&account));
    let all = own_keys.chain(others).map(|it| Position {
        is_shared: it.key.account != account,
        created: it.created,
        key: it.key,
    });
    let mut rest: Vec<Position> = all.filter(|it| Some(*it) > after).collect();
    if rest.len() > limit.items {
        rest.select_nth_unstable(limit.items);
        rest.truncate(limit.items + 1);
    }
    rest.sort_unstable();

    let alike = rest.partition_point(|it| it.is_shared == rest[0].is_shared);
    let page = page::take(rest.iter(), limit.at_most(alike), |it| {
        marker(it, own, shared)
    });
    Ok(ListKeysResponse {
        keys: page.items.iter().map(|it| entry(&it.key, region)).collect(),
        truncated: Some(page.next_marker.is_some()),
        next_marker: page.next_marker,
    })
}

/// What a marker stands for: whose keys the list has, and the last one of the page before.
fn marker(last: &Position, own: bool, shared: bool) -> String {
    format!("{own} {shared} {} {}", last.created.0, last.key)
}

fn position(
    marker: &Option<String>,
    account: AccountId,
    own: bool,
    shared: bool,
) -> Result<Option<Position>, KmsError> {
    let Some(text) = page::position::<String>(marker)? else {
        return Ok(None);
    };
    let parse = || {
        let mut words = text.rsplit(' ');
        let key: KeyRef = words.next()?.parse().ok()?;
        Some(Position {
            is_shared: key.account != account,
            created: Timestamp(words.next()?.parse().ok()?),
            key,
        })
    };
    let last = parse().filter(|it| self::marker(it, own, shared) == text);
    last.map(Some).ok_or_else(page::invalid_marker)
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
