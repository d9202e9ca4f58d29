//! What the shape of a seed cannot say.

use std::collections::BTreeSet;

use meridian_crypto::KeySpec;
use meridian_iam::PolicyDocument;
use meridian_input::limits::KEYS;

use crate::check::MistakeAt;
use crate::key::KeyGrant;
use crate::key_overrides::SeededState;
use crate::key_rules::{check_account, check_alias, check_spec_and_usage, policy_text};
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::seed::Seed;
use crate::seed::key::SeededKey;
use crate::seed::material_check::check_materials;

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
        check_key(key, seed.version)
            .map_err(|(field, what)| wrong(field, format!("key {label}: {what}")))?;
        if key.name.as_ref().is_some_and(|name| !names.insert(name)) {
            return Err(wrong("name", format!("duplicate key name {label:?}")));
        }
        if !keys.insert(key.id()) {
            return Err(wrong("id", format!("duplicate key {}", key.id())));
        }
        for (alias, region) in key.regions().flat_map(|region| {
            key.aliases_in(region)
                .iter()
                .map(move |alias| (alias, region))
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

/// An error has the field that is wrong.
fn check_key(key: &SeededKey, version: u32) -> Result<(), (&'static str, String)> {
    if let Some(mistake) = key.mistakes().into_iter().next() {
        return Err(mistake);
    }
    if version < VERSION_WITH_SHARED_KEYS && key.grants.iter().any(KeyGrant::has_service_fields) {
        let what = format!(
            "a grant with a service or `source_arn` needs version {VERSION_WITH_SHARED_KEYS}"
        );
        return Err(("grants", what));
    }
    check_overrides(key).map_err(|what| ("overrides", what))?;
    check_rotation(key).map_err(|what| ("rotation_period_days", what.into()))?;
    let is_disabled = key.state_in(&key.region) == Some(SeededState::Disabled);
    if is_disabled && key.is_external() && key.materials.is_empty() {
        return Err((
            "state",
            "an `EXTERNAL` key without `materials` cannot be disabled".into(),
        ));
    }
    for alias in key.all_aliases() {
        // Any other alias can be stored, and gets a warning if AWS would reject it.
        let name = alias.strip_prefix("alias/").unwrap_or_default();
        if name.is_empty() || name.starts_with("aws/") || name.contains(':') {
            check_alias(alias).map_err(|what| ("aliases", what))?;
        }
    }
    // An unknown spec would otherwise be reported as wrong key material.
    let fit = check_spec_and_usage(Some(key.spec()), Some(key.usage()));
    if KeySpec::from_name(key.spec()).is_some() {
        check_materials(key, version).map_err(|what| ("materials", what))?;
    }
    fit.map_err(|what| ("spec", what))
}

fn check_overrides(key: &SeededKey) -> Result<(), String> {
    for (region, own) in &key.overrides {
        if key.regions().all(|it| it != region) {
            return Err(format!(
                "`overrides` lists {region}, which is not a region of the key"
            ));
        }
        if let Some(policy) = &own.policy {
            PolicyDocument::parse(&policy_text(policy))
                .map_err(|it| format!("in {region}: {it}"))?;
        }
        if let Some(what) = own.grants.iter().flatten().find_map(KeyGrant::mistake) {
            return Err(format!("in {region}: {what}"));
        }
    }
    Ok(())
}

fn check_rotation(key: &SeededKey) -> Result<(), &'static str> {
    match key.rotation_period_days {
        Some(_) if key.is_external() || key.spec() != KeySpec::SymmetricDefault.name() => {
            Err("only a symmetric `AWS_KMS` key can rotate automatically")
        }
        None | Some(90..=2560) => Ok(()),
        Some(_) => Err("`rotation_period_days` must be from 90 to 2560"),
    }
}
