//! The rules for keys that scenarios and seeds share.

use meridian_crypto::KeySpec;
use meridian_input::characters::quote;
use meridian_kms::{AccountId, KeyUsage, spec_and_usage};
use meridian_proto::v1::CreateKeyRequest;
use serde_json::Value;

/// Characters after `alias/`, at most.
const ALIAS_CHARS_MAX: usize = 250;

/// Checks a name as CreateAlias does.
///
/// # Errors
/// What is wrong with it.
pub fn check_alias(alias: &str) -> Result<(), String> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "/_-".contains(it);
    let what = match alias.strip_prefix("alias/") {
        None => "must start with alias/",
        Some(name) if name.starts_with("aws/") => "starts with alias/aws/, which only AWS may use",
        Some(name) if !(1..=ALIAS_CHARS_MAX).contains(&name.len()) => {
            "must have 1 to 250 characters after alias/"
        }
        Some(name) if !name.chars().all(is_allowed) => "may only have letters, digits, /, _ and -",
        Some(_) => return Ok(()),
    };
    Err(format!("alias {} {what}", alias.escape_debug()))
}

/// Checks a `spec` and a `usage` as CreateKey does.
pub(crate) fn check_spec_and_usage(spec: Option<&str>, usage: Option<&str>) -> Result<(), String> {
    let unknown = |field: &str, name: Option<&str>, names: Vec<&str>| match name {
        Some(name) if !names.contains(&name) => Err(format!(
            "unknown `{field}` {}; use one of {}",
            quote(name),
            names.join(", ")
        )),
        _ => Ok(()),
    };
    let usages = || KeyUsage::ALL.iter().map(|it| it.name());
    unknown(
        "spec",
        spec,
        KeySpec::ALL.iter().map(|it| it.name()).collect(),
    )?;
    unknown("usage", usage, usages().collect())?;
    let fits = |usage: Option<&str>| {
        let request = CreateKeyRequest {
            key_spec: spec.map(str::to_owned),
            key_usage: usage.map(str::to_owned),
            ..Default::default()
        };
        spec_and_usage(&request).is_ok()
    };
    if fits(usage) {
        return Ok(());
    }
    let fitting: Vec<&str> = usages().filter(|it| fits(Some(it))).collect();
    let spec = spec.unwrap_or(KeySpec::SymmetricDefault.name());
    Err(match fitting.is_empty() {
        true => format!("Meridian cannot create keys with the `spec` {spec}"),
        false => format!(
            "the `spec` {spec} needs the `usage` {}",
            fitting.join(" or ")
        ),
    })
}

/// The environment variable with the ID of a key: `MERIDIAN_KEY_TENANT_7` for the key `tenant-7`
/// or the alias `alias/tenant-7`.
pub fn key_variable(name: &str) -> String {
    let name = name.strip_prefix("alias/").unwrap_or(name);
    let plain = |it: char| match it.is_ascii_alphanumeric() {
        true => it.to_ascii_uppercase(),
        false => '_',
    };
    let name: String = name.chars().map(plain).collect();
    format!("MERIDIAN_KEY_{name}")
}

/// A policy as JSON text, however the file has it.
pub(crate) fn policy_text(policy: &Value) -> String {
    match policy {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

pub(crate) fn check_account(id: &str) -> Result<(), String> {
    let parsed = id.parse::<AccountId>().map(drop);
    parsed.map_err(|_| format!("account ID {} must have 12 digits", id.escape_debug()))
}
