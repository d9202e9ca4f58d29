//! The digest of a key's entry in a seed file. It covers the entry's meaning, so that layout,
//! comments and the order of sets do not count.
//!
//! Digests are stored. A new field must leave the digest of an entry without it unchanged.

use std::collections::{BTreeMap, BTreeSet};

use meridian_crypto::Vault;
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
    } = key;
    let policy = key
        .policy_text()
        .map(|it| serde_json::from_str(&it).unwrap_or(Value::String(it)));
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
    meaning.sort_all_objects();
    let digest = hex::encode(&Sha256::digest(meaning.to_string())[..16]);
    (key.reference(), SeedDigest(digest))
}

/// The public IDs stand for the secret bytes.
fn material_ids(key: &SeededKey, materials: &[SeededMaterial]) -> Value {
    let describe = |material: &SeededMaterial| {
        let id = key
            .read(material)
            .map(|it| Vault::seeded_material_id(&key.id(), &it).to_string());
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
