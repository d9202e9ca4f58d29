//! What the shape of a seed cannot say.

use std::collections::BTreeSet;

use meridian_crypto::KeySpec;
use meridian_iam::PolicyDocument;
use meridian_input::limits::KEYS;
use meridian_kms::{AccountId, RegionName};

use crate::check::MistakeAt;
use crate::key_rules::{check_alias, check_spec_and_usage};
use crate::seed::Seed;
use crate::seed::key::SeededKey;

/// Materials of a key that can rotate: the current one and the next.
const MATERIALS_MAX: usize = 2;

const SYMMETRIC: &str = "SYMMETRIC_DEFAULT";

/// Finds the first mistake.
pub(crate) fn check(seed: &Seed) -> Result<(), MistakeAt> {
    let at = |list: &str, index: usize, field: &str, what| {
        (vec![list.into(), index.to_string(), field.into()], what)
    };
    let mut accounts = BTreeSet::new();
    for (index, account) in seed.accounts.iter().enumerate() {
        let (id, wrong) = (&account.id, |what| at("accounts", index, "id", what));
        check_account(id).map_err(wrong)?;
        if !accounts.insert(id) {
            return Err(wrong(format!("duplicate account {id}")));
        }
    }
    if seed.keys.len() > KEYS {
        let what = format!("{} keys are more than the limit of {KEYS}", seed.keys.len());
        return Err((vec!["keys".into()], what));
    }
    let (mut keys, mut aliases) = (BTreeSet::new(), BTreeSet::new());
    for (index, key) in seed.keys.iter().enumerate() {
        let wrong = |field, what| at("keys", index, field, what);
        check_key(key).map_err(|(field, what)| wrong(field, format!("key {}: {what}", key.id)))?;
        if !keys.insert(key.id) {
            return Err(wrong("id", format!("duplicate key {}", key.id)));
        }
        for (alias, region) in key.aliases.iter().flat_map(|alias| {
            let regions = key.regions();
            regions.map(move |region| (alias, region))
        }) {
            if !aliases.insert((&key.account, region, alias)) {
                return Err(wrong(
                    "aliases",
                    format!("duplicate alias {alias} in {region}"),
                ));
            }
        }
    }
    Ok(())
}

fn check_account(id: &str) -> Result<(), String> {
    let parsed = id.parse::<AccountId>().map(drop);
    parsed.map_err(|_| format!("account ID {} must have 12 digits", id.escape_debug()))
}

/// An error has the field that is wrong.
fn check_key(key: &SeededKey) -> Result<(), (&'static str, String)> {
    check_account(&key.account).map_err(|what| ("account", what))?;
    for account in &key.shared_with {
        check_account(account).map_err(|what| ("shared_with", what))?;
    }
    if !key.replicas.is_empty() && !key.is_multi_region() {
        let what = "the ID of a key with replicas must start with mrk-";
        return Err(("id", what.into()));
    }
    let regions: BTreeSet<_> = key.regions().collect();
    if regions.len() != key.replicas.len() + 1 {
        let what = "a region is listed twice in `region` and `replicas`";
        return Err(("replicas", what.into()));
    }
    if let Some(policy) = key.policy_text() {
        PolicyDocument::parse(&policy).map_err(|error| ("policy", error.to_string()))?;
    }
    for alias in &key.aliases {
        // Any other alias can be stored, and gets a warning if AWS would reject it.
        let name = alias.strip_prefix("alias/").unwrap_or_default();
        if name.is_empty() || name.starts_with("aws/") || name.contains(':') {
            check_alias(alias).map_err(|what| ("aliases", what))?;
        }
    }
    if !["AWS_KMS", "EXTERNAL"].contains(&key.origin.as_str()) {
        let origin = key.origin.escape_debug();
        return Err((
            "origin",
            format!("unknown origin {origin}; use AWS_KMS or EXTERNAL"),
        ));
    }
    // An unknown spec would otherwise be reported as wrong key material.
    let fit = check_spec_and_usage(Some(&key.spec), Some(&key.usage));
    if KeySpec::from_name(&key.spec).is_some() {
        check_materials(key, &regions).map_err(|what| ("materials", what))?;
    }
    fit.map_err(|what| ("spec", what))
}

fn check_materials(key: &SeededKey, regions: &BTreeSet<&RegionName>) -> Result<(), String> {
    let most = match key.origin.as_str() {
        "EXTERNAL" if key.spec == SYMMETRIC => MATERIALS_MAX,
        _ => 1,
    };
    if key.materials.len() > most {
        return Err(format!(
            "too many `materials`; this kind of key can have {most}"
        ));
    }
    for material in &key.materials {
        if key.read(material).is_none() {
            return Err(match key.spec.as_str() {
                SYMMETRIC => "the key material must be 32 bytes in base64".into(),
                spec => format!("the key material is not a valid {spec} key in base64"),
            });
        }
        let Some(imported) = &material.regions else {
            continue;
        };
        if key.origin != "EXTERNAL" {
            return Err("`regions` of key material requires `origin: EXTERNAL`".into());
        }
        if let Some(region) = imported.iter().find(|it| !regions.contains(it)) {
            return Err(format!(
                "the key material lists {region}, which is not a region of the key"
            ));
        }
        if !imported.contains(&key.region) {
            return Err("`regions` of key material must include the primary region".into());
        }
    }
    Ok(())
}
