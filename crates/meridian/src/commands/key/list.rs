//! `meridian key list`: every key of the cluster, on one line however many regions hold it.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use futures::{StreamExt, TryStreamExt, stream};
use meridian_client::key_list::{aliases, key_ids};
use meridian_client::key_set::{PENDING_IMPORT_AND_ROTATION, pending};
use meridian_client::{CallFailed, Cluster, Region, key_state, retry};
use meridian_proto::v1::{KeyMetadata, KeySetState};
use serde::Serialize;
use serde_json::{Value, json};

use crate::console::Console;
use crate::table::Table;

/// How many keys of a region are asked for at a time.
const CALLS_AT_ONCE: usize = 32;

/// A key, and each region that holds it.
#[derive(Default)]
struct ListedKey {
    key_id: String,
    origin: String,
    multi_region: bool,
    aliases: BTreeSet<String>,
    /// The primary first.
    regions: Vec<KeyInRegion>,
    blocked_rotation: Option<BlockedRotation>,
}

/// Pending key material that lacks the acknowledgement of some regions.
#[derive(Serialize)]
struct BlockedRotation {
    key_material_id: String,
    key_material_state: String,
    waits_for_regions: Vec<String>,
}

impl BlockedRotation {
    fn of(primary: &KeySetState) -> Option<Self> {
        let material = pending(primary).filter(|_| primary.role == "PRIMARY")?;
        let id = &material.key_material_id;
        let regions: Vec<String> = match material.key_material_state.as_str() {
            PENDING_IMPORT_AND_ROTATION => {
                let lacking = primary
                    .members
                    .iter()
                    .filter(|it| !it.held_key_material_ids.contains(id));
                lacking.map(|it| it.region.clone()).collect()
            }
            _ => primary.rotation.as_ref()?.waiting_for_regions.clone(),
        };
        (!regions.is_empty()).then(|| Self {
            key_material_id: id.clone(),
            key_material_state: material.key_material_state.clone(),
            waits_for_regions: regions,
        })
    }
}

struct KeyInRegion {
    region: String,
    is_primary: bool,
    key_state: String,
}

/// What a region tells of its keys.
struct Told {
    keys: Vec<(KeyMetadata, Option<BlockedRotation>)>,
    /// By key ID.
    aliases: Vec<(String, String)>,
}

pub async fn run(cluster: &Cluster, console: Console) -> anyhow::Result<()> {
    let regions = cluster.regions().await?;
    let answers = join_all(regions.iter().map(ask)).await;
    let (mut told, mut silent) = (Vec::new(), Vec::new());
    for (region, answer) in regions.iter().zip(answers) {
        match answer {
            Ok(answer) => told.push((region.name(), answer)),
            Err(failed) if failed.is_unanswered() => silent.push(region.name()),
            Err(failed) => return Err(failed.into()),
        }
    }
    let keys = merge(told);
    match keys.is_empty() {
        true => console.say("no keys yet; create one with `meridian key create`"),
        false => console.table(&table(&keys)),
    }
    for region in &silent {
        console.say(format!(
            "{region} is unreachable, so this list may lack its keys"
        ));
    }
    let keys: Vec<Value> = keys.iter().map(document).collect();
    console.document(&json!({"keys": keys, "silent_regions": silent}));
    Ok(())
}

async fn ask(region: &Region) -> Result<Told, CallFailed> {
    // A region that is down is left out soon, but one that throttles is waited for.
    let ids = match key_ids(&region.with_retry_timeout(retry::OPTIONAL_REGION_TIMEOUT)).await {
        Err(failed) if failed.is_retryable() && !failed.is_unanswered() => key_ids(region).await?,
        ids => ids?,
    };
    let described = stream::iter(ids).map(|id| describe(region, id));
    let described = described.buffered(CALLS_AT_ONCE);
    let keys: Vec<Option<_>> = described.try_collect().await?;
    Ok(Told {
        keys: keys.into_iter().flatten().collect(),
        aliases: aliases(region).await?,
    })
}

/// Nothing if the key was deleted after the region had listed it.
async fn describe(
    region: &Region,
    key_id: String,
) -> Result<Option<(KeyMetadata, Option<BlockedRotation>)>, CallFailed> {
    let mut key = match key_state::describe(region, &key_id).await {
        Err(failed) if failed.is("NotFoundException") => return Ok(None),
        key => key?,
    };
    if key.multi_region != Some(true) {
        return Ok(Some((key, None)));
    }
    Ok(key_state::find(region, &key_id).await?.map(|state| {
        let blocked = BlockedRotation::of(&state);
        key.key_state = Some(state.key_state);
        (key, blocked)
    }))
}

/// One entry for all keys with the same ID; those with an alias come first.
fn merge(told: Vec<(&str, Told)>) -> Vec<ListedKey> {
    let mut keys: BTreeMap<String, ListedKey> = BTreeMap::new();
    for (region, told) in told {
        for (key, blocked) in told.keys {
            let key_id = key.key_id.unwrap_or_default();
            let listed = keys.entry(key_id.clone()).or_default();
            listed.key_id = key_id;
            listed.blocked_rotation = listed.blocked_rotation.take().or(blocked);
            listed.origin = key.origin.unwrap_or_default();
            listed.multi_region = key.multi_region.unwrap_or_default();
            let role = key.multi_region_configuration;
            let role = role.and_then(|it| it.multi_region_key_type);
            listed.regions.push(KeyInRegion {
                region: region.to_owned(),
                is_primary: role.as_deref() == Some("PRIMARY"),
                key_state: key.key_state.unwrap_or_default(),
            });
        }
        for (key_id, alias) in told.aliases {
            if let Some(listed) = keys.get_mut(&key_id) {
                listed.aliases.insert(alias);
            }
        }
    }
    let mut keys: Vec<ListedKey> = keys.into_values().collect();
    for key in &mut keys {
        key.regions.sort_by_key(|it| !it.is_primary);
    }
    keys.sort_by_cached_key(|key| (key.aliases.is_empty(), key.name()));
    keys
}

impl ListedKey {
    /// Its aliases, or its ID if it has none.
    fn name(&self) -> String {
        match self.aliases.is_empty() {
            true => self.key_id.clone(),
            false => Vec::from_iter(self.aliases.iter().map(String::as_str)).join(", "),
        }
    }

    /// Its state, and the regions where it has another one.
    fn state(&self) -> String {
        let first = self.regions.first().map_or("", |it| &it.key_state);
        let others = self.regions.iter().filter(|it| it.key_state != first);
        let others = others.map(|it| format!(", {} in {}", it.key_state, it.region));
        let blocked = self.blocked_rotation.iter();
        let blocked =
            blocked.map(|it| format!("; rotation waits for {}", it.waits_for_regions.join(", ")));
        first.to_owned() + &others.chain(blocked).collect::<String>()
    }
}

fn table(keys: &[ListedKey]) -> Table {
    let mut table = Table::new(["KEY", "REGIONS", "ORIGIN", "STATE"]);
    for key in keys {
        let regions = key.regions.iter().map(|it| match it.is_primary {
            true => format!("{} (primary)", it.region),
            false => it.region.clone(),
        });
        let regions = Vec::from_iter(regions).join(", ");
        table.row([key.name(), regions, key.origin.clone(), key.state()]);
    }
    table
}

fn document(key: &ListedKey) -> Value {
    let regions = key.regions.iter();
    let primary = regions.clone().find(|it| it.is_primary);
    let regions = regions.map(|it| json!({"region": it.region, "key_state": it.key_state}));
    let mut document = json!({
        "key_id": key.key_id,
        "aliases": key.aliases,
        "origin": key.origin,
        "multi_region": key.multi_region,
        "primary_region": primary.map(|it| &it.region),
        "regions": regions.collect::<Vec<_>>(),
    });
    if let Some(blocked) = &key.blocked_rotation {
        document["blocked_rotation"] = json!(blocked);
    }
    document
}

#[cfg(test)]
mod tests {
    use super::*;
    use meridian_proto::v1::MultiRegionConfiguration;

    fn key(id: &str, role: Option<&str>, state: &str) -> KeyMetadata {
        KeyMetadata {
            key_id: Some(id.into()),
            origin: Some("AWS_KMS".into()),
            key_state: Some(state.into()),
            multi_region_configuration: role.map(|role| MultiRegionConfiguration {
                multi_region_key_type: Some(role.into()),
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    fn told(keys: Vec<KeyMetadata>, aliases: &[(&str, &str)]) -> Told {
        let owned = |(id, alias): &(&str, &str)| ((*id).to_owned(), (*alias).to_owned());
        Told {
            keys: keys.into_iter().map(|it| (it, None)).collect(),
            aliases: aliases.iter().map(owned).collect(),
        }
    }

    #[test]
    fn a_key_of_several_regions_has_one_line_with_the_primary_first() {
        let eu = vec![key("mrk-1", Some("REPLICA"), "PendingImport")];
        let us = vec![
            key("mrk-1", Some("PRIMARY"), "Enabled"),
            key("2", None, "Disabled"),
        ];
        let keys = merge(vec![
            ("eu", told(eu, &[("mrk-1", "alias/a")])),
            (
                "us",
                told(us, &[("mrk-1", "alias/b"), ("mrk-1", "alias/a")]),
            ),
        ]);
        assert_eq!(
            table(&keys).lines(),
            [
                "KEY               REGIONS           ORIGIN   STATE",
                "alias/a, alias/b  us (primary), eu  AWS_KMS  Enabled, PendingImport in eu",
                "2                 us                AWS_KMS  Disabled",
            ]
        );
    }
}
