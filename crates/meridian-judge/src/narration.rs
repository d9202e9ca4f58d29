//! Describes the events of a history in words.

use std::collections::BTreeMap;

use meridian_crypto::MaterialId;
use meridian_kms::{KeyRef, RegionName};

use crate::history::{HistoryEvent, Invoked, Returned};
use crate::key_snapshot::KeySnapshot;

/// Words for the events of one history.
pub struct Narration<'a> {
    names: &'a [RegionName],
    seen: &'a [HistoryEvent],
    /// For each snapshot of a key, the one before it in the same region.
    before: BTreeMap<usize, &'a KeySnapshot>,
    calls: BTreeMap<u64, &'a Invoked>,
}

impl<'a> Narration<'a> {
    /// Of these events in these regions.
    pub fn new(names: &'a [RegionName], seen: &'a [HistoryEvent]) -> Narration<'a> {
        let mut last: BTreeMap<(usize, KeyRef), &KeySnapshot> = BTreeMap::new();
        let mut before = BTreeMap::new();
        let mut calls = BTreeMap::new();
        for (index, it) in seen.iter().enumerate() {
            match it {
                HistoryEvent::Saw { region, key, .. } => {
                    if let Some(old) = last.insert((*region, key.key), key) {
                        before.insert(index, old);
                    }
                }
                HistoryEvent::Gone { region, key, .. } => {
                    last.remove(&(*region, *key));
                }
                HistoryEvent::Reset { .. } => last.clear(),
                HistoryEvent::Invoke(invoked) => {
                    calls.insert(invoked.call, invoked);
                }
                _ => {}
            }
        }
        Narration {
            names,
            seen,
            before,
            calls,
        }
    }

    /// Describes the event at this index of the history.
    pub fn words(&self, index: usize) -> String {
        match &self.seen[index] {
            HistoryEvent::Invoke(invoked) => self.invoked(invoked),
            HistoryEvent::Ok(returned) => {
                format!("{} succeeds{}", self.call(returned.call), rest(returned))
            }
            HistoryEvent::Fail { call, code, .. } => {
                format!("{} fails: {code}", self.call(*call))
            }
            HistoryEvent::Unknown { call, .. } => {
                format!("{} has an unknown outcome", self.call(*call))
            }
            HistoryEvent::Applied { call, effect, .. } => match effect {
                true => format!("{} is committed", self.call(*call)),
                false => format!("{} is committed without effect", self.call(*call)),
            },
            HistoryEvent::Saw { region, key, .. } => {
                let name = self.name(*region);
                match self.before.get(&index) {
                    Some(before) => format!("{name}: {}", difference(before, key)),
                    None => format!("{name} has the key: {}", whole(key)),
                }
            }
            HistoryEvent::Gone { region, .. } => {
                format!("{} deletes the key", self.name(*region))
            }
            HistoryEvent::Told { from, to, .. } => {
                format!(
                    "{} receives an update from {}",
                    self.name(*to),
                    self.name(*from)
                )
            }
            HistoryEvent::Healed { .. } => {
                "all faults have ended, and the regions have had time to converge".into()
            }
            HistoryEvent::Restarted { region, node } => {
                format!("node {} of {} restarts", node + 1, self.name(*region))
            }
            HistoryEvent::PutBack { region, .. } => {
                format!("{} is restored from a backup", self.name(*region))
            }
            HistoryEvent::FaultBegan { kind, fault, .. } => {
                format!("fault {kind} starts: {}", flat(fault))
            }
            HistoryEvent::FaultEnded { id, .. } => format!("fault {id} ends"),
            HistoryEvent::Outcome { call, outcome, .. } => match &outcome.explanation {
                Some(explanation) => format!("request {call}: {}", explanation.text),
                None => format!(
                    "request {call} is affected by {}",
                    outcome.faults.join(", ")
                ),
            },
            HistoryEvent::Waited { wait, .. } => format!("a wait with {} ends", wait.operation),
            HistoryEvent::RunEnded { .. } => "the run ends".to_owned(),
            HistoryEvent::OtherRequest { operation, .. } => format!("{operation} ends"),
            HistoryEvent::RegionAdded { name, .. } => format!("{name} starts"),
            HistoryEvent::Reset { .. } => "the cluster is reset".into(),
            HistoryEvent::Restored { .. } => "the regions start from a snapshot".into(),
        }
    }

    fn name(&self, region: usize) -> &str {
        self.names.get(region).map_or("?", RegionName::as_str)
    }

    fn call(&self, call: u64) -> String {
        match self.calls.get(&call) {
            Some(invoked) => format!("request {call} ({})", invoked.operation.name()),
            None => format!("request {call}"),
        }
    }

    fn invoked(&self, invoked: &Invoked) -> String {
        let mut words = format!(
            "client {} sends {} to node {} of {}, request {}",
            invoked.client,
            invoked.operation.name(),
            invoked.node + 1,
            self.name(invoked.region),
            invoked.call
        );
        if let Some(to) = invoked.to {
            words += &format!(", target region {}", self.name(to));
        }
        if let Some(bytes) = invoked.bytes {
            words += &format!(", with key material {bytes}");
        }
        if let Some((text, material)) = &invoked.ciphertext {
            words += &format!(
                ", ciphertext of {text:?} under key material {}",
                short(material)
            );
        }
        words
    }
}

fn rest(returned: &Returned) -> String {
    let mut words = String::new();
    if let Some(state) = &returned.state {
        words += &format!(", {state}");
    }
    if let Some(description) = &returned.description {
        words += &format!(", {description:?}");
    }
    if let Some(material) = &returned.material {
        words += &format!(", key material {}", short(material));
    }
    if let Some(text) = &returned.text {
        words += &format!(", {text:?}");
    }
    words
}

/// The beginning of a material's ID.
pub fn short(id: &MaterialId) -> String {
    id.to_string().chars().take(12).collect()
}

fn whole(key: &KeySnapshot) -> String {
    let role = if key.author { "primary" } else { "replica" };
    let current = key.current().map_or("none".into(), |it| short(&it.id));
    format!(
        "{role}, {}, current key material {current}, version {}.{}",
        key.state.name(),
        key.version.epoch,
        key.version.number
    )
}

/// What has changed between two snapshots of a key.
fn difference(before: &KeySnapshot, after: &KeySnapshot) -> String {
    let mut changes = Vec::new();
    let mut changed = |what: &str, old: String, new: String| {
        if old != new {
            changes.push(format!("{what} {old} → {new}"));
        }
    };
    let version = |it: &KeySnapshot| format!("{}.{}", it.version.epoch, it.version.number);
    let rotation = |it: &KeySnapshot| match &it.rotation {
        Some((Some(material), _)) => short(material),
        Some((None, _)) => "removed key material".into(),
        None => "none".into(),
    };
    let replicas = |it: &KeySnapshot| {
        let names: Vec<&str> = it.replicas.keys().map(RegionName::as_str).collect();
        format!("[{}]", names.join(" "))
    };
    let role = |it: &KeySnapshot| if it.author { "primary" } else { "replica" }.to_owned();
    let over = |it: &KeySnapshot| match &it.handing_over_to {
        Some(region) => region.to_string(),
        None => "none".into(),
    };
    let (state, enabled) = (
        |it: &KeySnapshot| it.state.name().to_owned(),
        |it: &KeySnapshot| it.enabled.to_string(),
    );
    changed("role", role(before), role(after));
    changed("state", state(before), state(after));
    changed("enabled", enabled(before), enabled(after));
    changed("version", version(before), version(after));
    changed(
        "primary",
        before.primary.to_string(),
        after.primary.to_string(),
    );
    changed("replicas", replicas(before), replicas(after));
    changed("rotation to", rotation(before), rotation(after));
    changed("next primary", over(before), over(after));
    changed(
        "on-demand rotations",
        before.on_demand_rotations.to_string(),
        after.on_demand_rotations.to_string(),
    );
    for new in &after.materials {
        let as_words = |it: &crate::key_snapshot::MaterialSnapshot| {
            let held = if it.held { "(present)" } else { "(absent)" };
            format!("{} {held}", it.state.name())
        };
        let old = before.material(&new.id).map(as_words);
        let old = old.unwrap_or_else(|| "not listed".into());
        changed(
            &format!("key material {}", short(&new.id)),
            old,
            as_words(new),
        );
    }
    for old in &before.materials {
        if after.material(&old.id).is_none() {
            changed(
                &format!("key material {}", short(&old.id)),
                "listed".into(),
                "removed".into(),
            );
        }
    }
    if !changes.is_empty() {
        return changes.join(", ");
    }
    match before.reported == after.reported {
        true => "no change".into(),
        false => "learns which key material its replicas have".into(),
    }
}

/// JSON as one line of names and values, without punctuation.
fn flat(value: &serde_json::Value) -> String {
    match value {
        serde_json::Value::Object(fields) => {
            let words = fields.iter().map(|(name, value)| match value {
                serde_json::Value::Object(_) => flat(value),
                serde_json::Value::Null => String::new(),
                _ => format!("{} {}", name.replace('_', " "), flat(value)),
            });
            let words: Vec<String> = words.filter(|it| !it.is_empty()).collect();
            words.join(", ")
        }
        serde_json::Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
