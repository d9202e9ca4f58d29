//! What the shape of a seed cannot say.

use std::collections::BTreeSet;

use meridian_crypto::KeySpec;
use meridian_input::limits::KEYS;

use crate::check::MistakeAt;
use crate::key_rules::{check_account, check_alias, check_spec_and_usage};
use crate::key_version::VERSION_WITH_SHARED_KEYS;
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
        check_providers(seed, index)?;
    }
    if seed.keys.len() > KEYS {
        let what = format!("{} keys are more than the limit of {KEYS}", seed.keys.len());
        return Err((vec!["keys".into()], what));
    }
    let mut names = BTreeSet::new();
    let (mut keys, mut aliases) = (BTreeSet::new(), BTreeSet::new());
    for (index, key) in seed.keys.iter().enumerate() {
        let wrong = |field, what| at("keys", index, field, what);
        let label = key.name.clone().or(key.id.map(|id| id.to_string()));
        let label = label.unwrap_or_else(|| (index + 1).to_string());
        check_key(key).map_err(|(field, what)| wrong(field, format!("key {label}: {what}")))?;
        if key.name.as_ref().is_some_and(|name| !names.insert(name)) {
            return Err(wrong("name", format!("duplicate key name {label:?}")));
        }
        if seed.version < VERSION_WITH_SHARED_KEYS && has_numbered_material(key) {
            let what = format!("numbered key material needs version {VERSION_WITH_SHARED_KEYS}");
            return Err(wrong("materials", what));
        }
        if !keys.insert(key.id()) {
            return Err(wrong("id", format!("duplicate key {}", key.id())));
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

fn check_providers(seed: &Seed, account: usize) -> Result<(), MistakeAt> {
    let mut names = BTreeSet::new();
    for (index, provider) in seed.accounts[account].oidc_providers.iter().enumerate() {
        let (account, index) = (account.to_string(), index.to_string());
        let wrong = |field: &str, what| {
            let path = ["accounts", &account, "oidc_providers", &index, field];
            (path.map(String::from).to_vec(), what)
        };
        if seed.version < VERSION_WITH_SHARED_KEYS {
            let what = format!("`oidc_providers` needs version {VERSION_WITH_SHARED_KEYS}");
            return Err(wrong("url", what));
        }
        if !names.insert(provider.name().map_err(|what| wrong("url", what))?) {
            return Err(wrong("url", format!("duplicate provider {}", provider.url)));
        }
        provider.keys().map_err(|what| wrong("jwks", what))?;
    }
    Ok(())
}

fn has_numbered_material(key: &SeededKey) -> bool {
    key.materials.iter().any(|it| it.number.is_some())
}

/// An error has the field that is wrong.
fn check_key(key: &SeededKey) -> Result<(), (&'static str, String)> {
    if let Some(mistake) = key.mistakes().into_iter().next() {
        return Err(mistake);
    }
    for alias in &key.aliases {
        // Any other alias can be stored, and gets a warning if AWS would reject it.
        let name = alias.strip_prefix("alias/").unwrap_or_default();
        if name.is_empty() || name.starts_with("aws/") || name.contains(':') {
            check_alias(alias).map_err(|what| ("aliases", what))?;
        }
    }
    // An unknown spec would otherwise be reported as wrong key material.
    let fit = check_spec_and_usage(Some(key.spec()), Some(key.usage()));
    if KeySpec::from_name(key.spec()).is_some() {
        check_materials(key).map_err(|what| ("materials", what))?;
    }
    fit.map_err(|what| ("spec", what))
}

fn check_materials(key: &SeededKey) -> Result<(), String> {
    // A scenario rotates to its last material, while a seed's second one is pending.
    if key.materials.len() > 1 && has_numbered_material(key) {
        return Err("a seed file cannot rotate a key: list one number, or give `bytes` for the current and the pending key material".into());
    }
    let most = match key.origin.as_str() {
        "EXTERNAL" if key.spec() == SYMMETRIC => MATERIALS_MAX,
        _ => 1,
    };
    if key.materials.len() > most {
        return Err(format!(
            "too many `materials`; this kind of key can have {most}"
        ));
    }
    for material in &key.materials {
        if key.read(material).is_none() {
            return Err(match key.spec() {
                SYMMETRIC => "the key material must be 32 bytes in base64".into(),
                spec => format!("the key material is not a valid {spec} key in base64"),
            });
        }
        let Some(imported) = &material.regions else {
            continue;
        };
        if !key.is_external() {
            return Err("`regions` of key material requires `origin: EXTERNAL`".into());
        }
        if let Some(region) = imported
            .iter()
            .find(|it| key.regions().all(|own| own != *it))
        {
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
