//! The digest of a key's entry in a seed file. It covers the entry's meaning, so that layout,
//! comments and the order of sets do not count.
//!
//! Digests are stored. A new field must leave the digest of an entry without it unchanged.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyRef, RegionName, SeedDigest};
use meridian_scenario::key::KeyGrant;
use meridian_scenario::seed::{Seed, SeededKey, SeededMaterial};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

/// The entries that a region has to apply.
pub fn entries_of<'a>(seed: &'a Seed, region: &RegionName) -> impl Iterator<Item = &'a SeededKey> {
    seed.keys
        .iter()
        .filter(move |key| key.regions().any(|it| it == region))
}

/// What a region records once it has applied this entry.
pub fn record_of(key: &SeededKey) -> (KeyRef, SeedDigest) {
    // All fields, so that the compiler reports a new one.
    let SeededKey {
        // These identify the key.
        name: _,
        id: _,
        account: _,
        multi_region: _,
        region,
        replicas,
        spec: _,
        usage: _,
        origin,
        description,
        tags,
        policy: _,
        aliases,
        materials,
        rotated_to,
        rotates_automatically,
        grants,
        shared_with,
        state,
        rotation_period_days,
        overrides,
    } = key;
    let policy = key.policy_text().map(policy_value);
    let mut meaning = json!({
        "region": region,
        "replicas": BTreeSet::from_iter(replicas),
        "spec": key.spec(),
        "usage": key.usage(),
        "origin": origin.as_str(),
        "description": description,
        "tags": tags,
        "policy": policy,
        "aliases": BTreeSet::from_iter(aliases),
        "materials": material_ids(key, materials),
        "rotated_to": material_ids(key, rotated_to),
        "rotates_automatically": rotates_automatically,
        "grants": grants.iter().map(named_grant).collect::<BTreeMap<_, _>>(),
        "shared_with": BTreeSet::from_iter(shared_with),
    });
    let has_history = key.permanent_materials().len() > 1;
    let has_material_details = materials.iter().any(|it| {
        it.description.is_some() || key.regions().any(|region| it.expiry_in(region).is_some())
    });
    let grant_names = BTreeSet::from_iter(grants.iter().map(|it| &it.name));
    if has_history
        || has_material_details
        || state.is_some()
        || rotation_period_days.is_some()
        || !overrides.is_empty()
        || grant_names.len() < grants.len()
        || grants.iter().any(KeyGrant::has_service_fields)
    {
        meaning["version_4"] = json!({
            "permanent_materials": key.permanent_materials().len(),
            "rotation_period_days": rotation_period_days,
            "regions": BTreeMap::from_iter(key.regions().map(|it| (it.as_str(), in_region(key, it)))),
        });
    }
    meaning.sort_all_objects();
    let digest = hex::encode(&Sha256::digest(meaning.to_string())[..16]);
    (key.reference(), SeedDigest(digest))
}

fn policy_value(text: String) -> Value {
    serde_json::from_str(&text).unwrap_or(Value::String(text))
}

fn in_region(key: &SeededKey, region: &RegionName) -> Value {
    let grants = key.grants_in(region).iter().map(|it| {
        json!([
            named_grant(it),
            it.grantee_service,
            it.retiring_service,
            it.source_arn
        ])
        .to_string()
    });
    let materials = key
        .materials
        .iter()
        .map(|it| (&it.description, it.expiry_in(region)));
    json!({
        "state": key.state_in(region),
        "description": key.description_in(region),
        "policy": key.policy_in(region).map(policy_value),
        "tags": key.tags_in(region),
        "aliases": BTreeSet::from_iter(key.aliases_in(region)),
        "grants": BTreeSet::from_iter(grants),
        "materials": Vec::from_iter(materials),
    })
}

/// The public IDs stand for the secret bytes.
fn material_ids(key: &SeededKey, materials: &[SeededMaterial]) -> Value {
    let describe = |material: &SeededMaterial| {
        let id = key.material_id(material).map(|it| it.to_string());
        let regions: BTreeSet<_> = key.regions().filter(|it| material.is_for(it)).collect();
        json!([id, regions])
    };
    materials.iter().map(describe).collect()
}

fn named_grant(grant: &KeyGrant) -> (&String, Value) {
    let KeyGrant {
        name,
        grantee,
        retiring,
        operations,
        context_subset,
        context_equals,
        // `in_region` covers these.
        grantee_service: _,
        retiring_service: _,
        source_arn: _,
    } = grant;
    let operations = BTreeSet::from_iter(operations);
    (
        name,
        json!([
            grantee,
            retiring,
            operations,
            context_subset,
            context_equals
        ]),
    )
}
