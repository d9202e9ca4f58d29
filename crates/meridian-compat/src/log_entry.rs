//! Replays log entries of any release with the result that they had in that release.
//!
//! A log holds commands, not their results. An entry of the first release is applied by `Rules::V4`, and
//! each rule that differs is then corrected here. The result has to be exact, down to version
//! numbers and feed positions: other regions refer to those, and a node that starts from a snapshot
//! has to agree with one that replays the log. See decision 24.

use anyhow::Context as _;
use meridian_kms::{
    AliasRef, Change, CommitResult, Entry, ErrorCode, Key, KeyRef, Region, Rules, Timestamp,
};
use serde_json::{Value, json};

use crate::snapshot::{body, upgrade_shared};

/// Applies one entry of a region's log.
///
/// # Errors
/// The entry is damaged, or of an unknown version.
pub fn apply(region: &mut Region, bytes: &[u8]) -> anyhow::Result<CommitResult> {
    // A current entry begins with its version byte, an old one is plain JSON.
    if !bytes.starts_with(b"{") {
        return Ok(region.apply(&Entry::decode(bytes)?));
    }
    let mut entry = body(bytes)?;
    let at = Timestamp(entry["at"].as_i64().context("the entry has no timestamp")?);
    region.with_rules(Rules::V4, |region| {
        Replay { region, at }.change(entry["change"].take())
    })?;
    // Old snapshots do not say how many entries they cover, so old entries are not counted.
    region.clear_history();
    // Whoever proposed the entry is not waiting any more.
    Ok(CommitResult::Done)
}

/// The replay of one old entry.
struct Replay<'a> {
    region: &'a mut Region,
    at: Timestamp,
}

impl Replay<'_> {
    fn change(&mut self, mut change: Value) -> anyhow::Result<()> {
        let request = &change["Request"];
        if let Some(Value::Array(facts)) = change["Facts"].get("facts") {
            self.region.advance_to(self.at);
            // One at a time, because a rotation could end between two of them.
            for mut fact in facts.iter().cloned() {
                if let Some(shared) = fact.pointer_mut("/Shared/shared") {
                    upgrade_shared(shared);
                }
                self.apply(json!({"Facts": {"from": change["Facts"]["from"], "facts": [fact]}}))?;
            }
        } else if request["RotateKeyOnDemand"].is_object() {
            change["Request"]["RotateKeyOnDemand"]["ends"] = self.at.0.into();
            self.apply(change)?;
        } else if let Some(request) = request.get("EnableKeyRotation") {
            self.enable_key_rotation(request)?;
        } else if let Some(request) = request.get("UpdateAlias") {
            self.update_alias(request)?;
        } else if let Some(key) = change["ManagedKey"].get("key") {
            self.create_managed_key(serde_json::from_value(key.clone())?, change)?;
        } else {
            self.apply(change)?;
        }
        Ok(())
    }

    /// Applies a change by `Rules::V4`, and then the old rules for rotations.
    fn apply(&mut self, change: Value) -> anyhow::Result<CommitResult> {
        self.region.advance_to(self.at);
        let before = self.region.clone();
        let result = self
            .region
            .apply(&self.entry(serde_json::from_value(change)?));
        let changed = self.region.difference(&before).changed.into_iter();
        let rotating = changed.filter(|key| key.shared.rotation.is_some());
        for key in rotating.map(|key| Key::clone(key)).collect::<Vec<_>>() {
            let is_published = before
                .key(&key.key)
                .is_none_or(|it| it.shared != key.shared);
            self.settle_rotation(key, is_published);
        }
        Ok(result)
    }

    /// A rotation used to end in the same step in which its last replica was prepared, and to be
    /// cancelled when its material was deleted. One step made at most one new version of the key.
    fn settle_rotation(&mut self, mut key: Key, is_published: bool) {
        let Some(rotation) = &mut key.shared.rotation else {
            return;
        };
        rotation.ends = rotation.started;
        if rotation.material.is_none() {
            key.shared.rotation = None;
        }
        if key.rotation_ends().is_none() {
            return self.region.replace_key(key);
        }
        if let Some(rotation) = &mut key.shared.rotation {
            // It may have started in a region whose clock is ahead.
            rotation.ends = self.region.now();
        }
        let mut ended = self.region.clone();
        ended.replace_key(key.clone());
        ended.apply(&self.entry(Change::RotationEnds(key.key)));
        match ended.key(&key.key) {
            Some(rotated) if is_published => {
                key.shared.rotation = None;
                key.shared.materials = rotated.shared.materials.clone();
                self.region.replace_key(key);
            }
            _ => *self.region = ended,
        }
    }

    /// Enabling rotation again with the same period used to restart that period.
    fn enable_key_rotation(&mut self, request: &Value) -> anyhow::Result<()> {
        let change = |request: &Value| json!({"Request": {"EnableKeyRotation": request}});
        let result = self.apply(change(request))?;
        let key = self
            .region
            .key(&serde_json::from_value(request["key"].clone())?);
        let (CommitResult::Answered(Ok(_)), Some(key)) = (result, key) else {
            return Ok(());
        };
        let mut key = Key::clone(key);
        if let Some(automatic) = key.shared.automatic.take()
            && automatic.next != self.region.now().plus_days(automatic.period_days.into())
        {
            self.region.replace_key(key);
            let again = json!({"key": request["key"], "period_days": automatic.period_days});
            self.apply(change(&again))?;
        }
        Ok(())
    }

    /// An alias could be moved to a key of another type or usage.
    fn update_alias(&mut self, request: &Value) -> anyhow::Result<()> {
        let result = self.apply(json!({"Request": {"UpdateAlias": request}}))?;
        let name: AliasRef = serde_json::from_value(request["alias"].clone())?;
        let (CommitResult::Answered(Err(error)), Some(alias)) =
            (result, self.region.aliases().get(&name).cloned())
        else {
            return Ok(());
        };
        if error.code != ErrorCode::ValidationException {
            return Ok(());
        }
        let before = self.region.clone();
        self.apply(json!({"Request": {"DeleteAlias": {"alias": name}}}))?;
        self.apply(json!({"Request": {"CreateAlias": request}}))?;
        match self.region.aliases().get(&name).cloned() {
            Some(mut moved) => {
                moved.created = alias.created;
                self.region.replace_alias(name, moved);
            }
            // The new key has too many aliases.
            None => *self.region = before,
        }
        Ok(())
    }

    /// AWS managed keys had another description and policy.
    fn create_managed_key(&mut self, key: KeyRef, change: Value) -> anyhow::Result<()> {
        self.apply(change)?;
        let Some(mut key) = self.region.key(&key).map(|it| Key::clone(it)) else {
            return Ok(());
        };
        let service = key.managed_for.clone().unwrap_or_default();
        key.description =
            format!("Default key that protects my {service} data when no other key is defined");
        let policy = include_str!("managed_key_policy.txt")
            .trim_end()
            .replace("{service}", &service)
            .replace("{account}", &key.key.account.to_string())
            .replace("{region}", self.region.name().as_str())
            .replace("{partition}", self.region.name().partition());
        key.policy = Some(policy).into();
        self.region.replace_key(key);
        Ok(())
    }

    fn entry(&self, change: Change) -> Entry {
        Entry {
            at: self.at,
            skipped_ms: None,
            leader: 0,
            change,
            rules: Rules::V4,
        }
    }
}
