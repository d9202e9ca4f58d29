//! ListAliases: the account's aliases in this region, or those of one key,
//! sorted by name. Those of AWS managed keys are there before their keys.

use std::collections::BTreeSet;

use meridian_proto::v1::{AliasListEntry, ListAliasesRequest, ListAliasesResponse};

use crate::arn::{AliasName, AliasRef};
use crate::error::KmsError;
use crate::key::Alias;
use crate::page;
use crate::planning::managed_key;
use crate::region::Region;
use crate::request::{Context, Operation};

/// Lists one page.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &ListAliasesRequest,
) -> Result<ListAliasesResponse, KmsError> {
    let account = cx.caller.account;
    let limit = page::limit(request.limit, 50, &request.marker)?;
    let after: Option<AliasName> = page::position(&request.marker)?;
    let is_next = |name: &AliasName| after.as_ref().is_none_or(|after| name > after);
    let page = match &request.key_id {
        Some(key_id) => {
            let key = region.find_own(cx, Operation::ListAliases.action(), key_id)?;
            let names = key.aliases.iter().filter(|name| is_next(name)).cloned();
            page::take(names, limit, AliasName::to_string)
        }
        None => {
            let lowest = "alias/ "
                .parse()
                .expect("a prefix and a character are an alias name");
            let first = AliasRef {
                account,
                name: after.clone().unwrap_or(lowest),
            };
            let rest = region.aliases().range(first..).map(|(alias, _)| alias);
            let own = rest.take_while(|alias| alias.account == account);
            let own = own.map(|alias| alias.name.clone()).filter(is_next);
            let of_aws = managed_key::aliases().filter(is_next);
            let names: BTreeSet<AliasName> = own.take(limit.items + 1).chain(of_aws).collect();
            page::take(names.into_iter(), limit, AliasName::to_string)
        }
    };
    let entries = page.items.into_iter().map(|name| {
        let alias = AliasRef { account, name };
        entry(&alias, region.aliases().get(&alias), region)
    });
    Ok(ListAliasesResponse {
        aliases: entries.collect(),
        truncated: Some(page.next_marker.is_some()),
        next_marker: page.next_marker,
    })
}

fn entry(alias: &AliasRef, found: Option<&Alias>, region: &Region) -> AliasListEntry {
    AliasListEntry {
        alias_name: Some(alias.name.to_string()),
        alias_arn: Some(alias.arn(region.name())),
        target_key_id: found.map(|it| it.target.to_string()),
        creation_date: found.map(|it| it.created.to_proto()),
        last_updated_date: found.map(|it| it.updated.to_proto()),
    }
}
