//! `meridian key list`: every key of the cluster, on one line however many regions hold it.

use std::collections::{BTreeMap, BTreeSet};

use meridian_client::Cluster;
use meridian_client::key_inventory::{self, RegionKeys, Unread};
use meridian_client::key_set::{PENDING_IMPORT_AND_ROTATION, pending};
use meridian_proto::v1::KeySetState;
use serde::Serialize;
use serde_json::{Value, json};

use crate::console::Console;
use crate::table::Table;

/// A key, and each region that holds it.
#[derive(Default)]
struct ListedKey {
    key_id: String,
    origin: String,
    multi_region: bool,
    aliases: BTreeSet<String>,
    /// The newest epoch of a multi-Region key, and its primary region.
    primary: Option<(u64, String)>,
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
    key_state: Result<String, Unread>,
}

impl KeyInRegion {
    /// The key state, or why it is unknown.
    fn state(&self) -> &str {
        match &self.key_state {
            Ok(state) => state,
            Err(Unread::Denied) => "access denied",
            Err(Unread::NotFound) => "not found",
            Err(Unread::Unreachable) => "unreachable",
        }
    }
}

pub async fn run(cluster: &Cluster, console: Console) -> anyhow::Result<()> {
    let regions = key_inventory::read(&cluster.regions().await?).await?;
    let keys = merge(&regions);
    match keys.is_empty() {
        true => console.say("no keys yet; create one with `meridian key create`"),
        false => console.table(&table(&keys)),
    }
    let (mut silent, mut denied) = (Vec::new(), Vec::new());
    for it in &regions {
        let region = &it.region;
        if it.is_unreachable {
            console.say(format!(
                "{region} is unreachable, so this list may lack its keys"
            ));
            silent.push(region);
        }
        if let Some(failed) = &it.denied {
            console.say(format!(
                "{region} denies {}, so this list may be incomplete",
                failed.operation
            ));
            denied.push(region);
        }
    }
    let keys: Vec<Value> = keys.iter().map(document).collect();
    let mut document = json!({"keys": keys, "silent_regions": silent});
    if !denied.is_empty() {
        document["denied_regions"] = json!(denied);
    }
    console.document(&document);
    Ok(())
}

/// One entry for all keys with the same ID; those with an alias come first.
fn merge(regions: &[RegionKeys]) -> Vec<ListedKey> {
    let mut keys: BTreeMap<&String, ListedKey> = BTreeMap::new();
    for here in regions {
        for (key_id, state) in &here.states {
            let listed = keys.entry(key_id).or_default();
            listed.key_id.clone_from(key_id);
            listed.multi_region |= key_id.starts_with("mrk-");
            if let Some(origin) = here.origins.get(key_id) {
                listed.origin.clone_from(origin);
            }
            if let Ok(state) = state
                && state.role != "SINGLE"
            {
                listed.multi_region = true;
                listed.blocked_rotation = listed
                    .blocked_rotation
                    .take()
                    .or(BlockedRotation::of(state));
                let primary = Some((state.epoch, state.primary_region.clone()));
                listed.primary = listed.primary.take().max(primary);
            }
            listed.regions.push(KeyInRegion {
                region: here.region.clone(),
                key_state: state
                    .as_ref()
                    .map(|it| it.key_state.clone())
                    .map_err(|it| *it),
            });
        }
        for (key_id, alias) in &here.aliases {
            if let Some(listed) = keys.get_mut(key_id) {
                listed.aliases.insert(alias.clone());
            }
        }
    }
    let mut keys: Vec<ListedKey> = keys.into_values().collect();
    for key in &mut keys {
        let primary = key.primary_region().cloned();
        key.regions
            .sort_by_key(|it| Some(&it.region) != primary.as_ref());
    }
    keys.sort_by_cached_key(|key| (key.aliases.is_empty(), key.name()));
    keys
}

impl ListedKey {
    fn primary_region(&self) -> Option<&String> {
        self.primary.as_ref().map(|(_, region)| region)
    }

    /// Its aliases, or its ID if it has none.
    fn name(&self) -> String {
        match self.aliases.is_empty() {
            true => self.key_id.clone(),
            false => Vec::from_iter(self.aliases.iter().map(String::as_str)).join(", "),
        }
    }

    /// Its state, and the regions where it has another one.
    fn state(&self) -> String {
        let first = self.regions.first().map_or("", KeyInRegion::state);
        let others = self.regions.iter().filter(|it| it.state() != first);
        let others = others.map(|it| format!(", {} in {}", it.state(), it.region));
        let blocked = self.blocked_rotation.iter();
        let blocked =
            blocked.map(|it| format!("; rotation waits for {}", it.waits_for_regions.join(", ")));
        first.to_owned() + &others.chain(blocked).collect::<String>()
    }
}

fn table(keys: &[ListedKey]) -> Table {
    let mut table = Table::new(["KEY", "REGIONS", "ORIGIN", "STATE"]);
    for key in keys {
        let regions = key
            .regions
            .iter()
            .map(|it| match key.primary_region() == Some(&it.region) {
                true => format!("{} (primary)", it.region),
                false => it.region.clone(),
            });
        let regions = Vec::from_iter(regions).join(", ");
        table.row([key.name(), regions, key.origin.clone(), key.state()]);
    }
    table
}

fn document(key: &ListedKey) -> Value {
    let (mut regions, mut unread) = (Vec::new(), Vec::new());
    for it in &key.regions {
        match &it.key_state {
            Ok(state) => regions.push(json!({"region": it.region, "key_state": state})),
            Err(_) => unread.push(json!({"region": it.region, "reason": it.state()})),
        }
    }
    let mut document = json!({
        "key_id": key.key_id,
        "aliases": key.aliases,
        "origin": key.origin,
        "multi_region": key.multi_region,
        "primary_region": key.primary_region(),
        "regions": regions,
    });
    if !unread.is_empty() {
        document["unread_regions"] = json!(unread);
    }
    if let Some(blocked) = &key.blocked_rotation {
        document["blocked_rotation"] = json!(blocked);
    }
    document
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(id: &str, role: Option<&str>, state: &str) -> KeySetState {
        KeySetState {
            key_id: id.into(),
            key_state: state.into(),
            role: role.unwrap_or("SINGLE").into(),
            primary_region: "us".into(),
            ..Default::default()
        }
    }

    fn region(name: &str, keys: Vec<KeySetState>, aliases: &[(&str, &str)]) -> RegionKeys {
        let owned = |(id, alias): &(&str, &str)| ((*id).to_owned(), (*alias).to_owned());
        RegionKeys {
            region: name.into(),
            origins: keys
                .iter()
                .map(|it| (it.key_id.clone(), "AWS_KMS".into()))
                .collect(),
            states: keys
                .into_iter()
                .map(|it| (it.key_id.clone(), Ok(it)))
                .collect(),
            aliases: aliases.iter().map(owned).collect(),
            ..Default::default()
        }
    }

    #[test]
    fn a_key_of_several_regions_has_one_line_with_the_primary_first() {
        let eu = vec![key("mrk-1", Some("REPLICA"), "PendingImport")];
        let us = vec![
            key("mrk-1", Some("PRIMARY"), "Enabled"),
            key("2", None, "Disabled"),
        ];
        let keys = merge(&[
            region("eu", eu, &[("mrk-1", "alias/a")]),
            region("us", us, &[("mrk-1", "alias/b"), ("mrk-1", "alias/a")]),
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
