//! Looks up aliases in each region of a key, since regions do not share them.
//!
//! No command depends on these lookups, so a region that fails or is slow is left out.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;
use meridian_scenario::check_alias;

use crate::call_failed::CallFailed;
use crate::locate::Located;
use crate::region::Region;
use crate::retry::OPTIONAL_REGION_TIMEOUT;
use crate::{key_list, key_state};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// The aliases of a key, for each region that has responded.
pub type AliasesByRegion = BTreeMap<String, BTreeSet<String>>;

pub async fn by_region(key_id: &str, regions: &[Region]) -> AliasesByRegion {
    let list = async |it: &Region| key_list::aliases(it, Some(key_id)).await;
    let listed = ask_each(regions, list).await.into_iter();
    let names: BTreeSet<String> = listed.flat_map(|(_, it)| it).map(|(_, it)| it).collect();
    // ListAliases can be stale, so each name is resolved in each region.
    let resolve = async |region: &Region| {
        let mut found = BTreeSet::new();
        let lookups = names
            .iter()
            .map(|it| key_state::has_alias(region, key_id, it));
        for (name, has_alias) in names.iter().zip(join_all(lookups).await) {
            found.extend(has_alias?.then(|| name.clone()));
        }
        Ok(found)
    };
    ask_each(regions, resolve).await.into_iter().collect()
}

/// Fails as CreateAlias would if the name is invalid, or belongs to another key in some region.
pub async fn check_available(key: &Located, alias: &str) -> Result<(), CallFailed> {
    let error = |region: &str, code, why| CallFailed::predicted("CreateAlias", region, code, why);
    let code = match alias.starts_with("alias/aws/") {
        true => "NotAuthorizedException",
        false => "ValidationException",
    };
    check_alias(alias).map_err(|why| error(key.primary().name(), code, why))?;
    for (region, target) in ask_each(&key.regions, async |it| target(it, alias).await).await {
        if let Some(other) = target.filter(|it| *it != key.key_id) {
            let why = format!("{alias} already exists, for the key {other}");
            return Err(error(&region, "AlreadyExistsException", why));
        }
    }
    Ok(())
}

async fn target(region: &Region, alias: &str) -> Result<Option<String>, CallFailed> {
    match key_state::find(region, alias).await {
        Err(failed) if failed.is("AccessDeniedException") => {
            let mut listed = key_list::aliases(region, None).await?.into_iter();
            Ok(listed.find(|(_, it)| it == alias).map(|(key_id, _)| key_id))
        }
        state => Ok(state?.map(|it| it.key_id)),
    }
}

async fn ask_each<T>(
    regions: &[Region],
    ask: impl AsyncFn(&Region) -> Result<T, CallFailed>,
) -> Vec<(String, T)> {
    let responses = regions.iter().map(async |region| {
        let region = region.with_retry_timeout(OPTIONAL_REGION_TIMEOUT);
        let response = tokio::time::timeout(LOOKUP_TIMEOUT, ask(&region)).await;
        Some((region.name().to_owned(), response.ok()?.ok()?))
    });
    join_all(responses).await.into_iter().flatten().collect()
}
