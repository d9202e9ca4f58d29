//! Reads the `seed.yaml` of local-kms as a [`Seed`].
//!
//! As for Meridian's own seeds, an error never shows a value that may be secret.

mod file;
mod key;

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{AccountId, KeyId, RegionName};
use meridian_scenario::seed::{self, Authorization, Seed, SeedError, SeededKey};
use serde::de::IgnoredAny;
use serde_saphyr::{Location, Spanned};

use crate::local_kms::file::{Alias, File};

/// Where the keys go. A file of local-kms does not say.
pub struct Placement<'a> {
    pub account: AccountId,
    pub region: &'a RegionName,
}

/// Reads a seed in Meridian's format or in that of local-kms.
///
/// # Errors
/// The first mistake.
pub fn read_any_seed(text: &str, placement: &Placement<'_>) -> Result<Seed, SeedError> {
    let members: Option<BTreeMap<String, IgnoredAny>> = serde_saphyr::from_str(text).ok();
    let has = |name: &str| match &members {
        Some(members) => members.contains_key(name),
        // Each reader would stop at the first member of the other, before the syntax error.
        None => text
            .lines()
            .any(|it| it.trim_start_matches('\u{feff}').starts_with(name)),
    };
    match (has("Keys") || has("Aliases")) && !has("version") {
        true => read(text, placement),
        false => seed::read(text),
    }
}

fn read(text: &str, placement: &Placement<'_>) -> Result<Seed, SeedError> {
    let file: File = serde_saphyr::from_str(text).map_err(|it| SeedError::from_yaml(&it))?;
    // Of two keys or aliases with one name, local-kms keeps the first.
    let mut keys: Vec<SeededKey> = Vec::new();
    for (kind, entry) in file.keys.iter().flat_map(|it| &it.0) {
        let key = key::convert(*kind, entry, placement)?;
        if keys.iter().all(|it| it.id != key.id) {
            keys.push(key);
        }
    }
    let mut names = BTreeSet::new();
    for alias in file.aliases.iter().flatten() {
        if names.insert(&alias.alias_name.value) {
            add_alias(alias, &mut keys)?;
        }
    }
    Ok(Seed {
        version: seed::VERSION,
        authorization: Authorization::Open,
        accounts: Vec::new(),
        cloud_hsm_clusters: BTreeSet::new(),
        keys,
    })
}

fn add_alias(alias: &Alias, keys: &mut [SeededKey]) -> Result<(), SeedError> {
    let name = &alias.alias_name.value;
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "/_-".contains(it);
    let is_valid = name.strip_prefix("alias/").is_some_and(|rest| {
        (1..=250).contains(&rest.len()) && rest.chars().all(is_allowed) && !rest.starts_with("aws/")
    });
    if !is_valid {
        let why = "AliasName must be alias/ and then letters, digits, /, _ or -, and must not \
                   begin with alias/aws/";
        return Err(error_at(&alias.alias_name, why));
    }
    let target = &alias.target_key_id.value;
    let id = target.rsplit_once(":key/").map_or(&**target, |it| it.1);
    let id: Option<KeyId> = id.parse().ok();
    let key = keys.iter_mut().find(|it| Some(it.id) == id);
    let why = "TargetKeyId is not the KeyId of a key in this file";
    let key = key.ok_or_else(|| error_at(&alias.target_key_id, why))?;
    key.aliases.push(name.clone());
    Ok(())
}

fn error_at<T>(value: &Spanned<T>, what: impl Into<String>) -> SeedError {
    let place: Location = value.defined;
    SeedError::Shape {
        line: place.line().max(1),
        column: place.column().max(1),
        what: what.into(),
    }
}
