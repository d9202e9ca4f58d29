//! Is what is in a region what the seed says?

use anyhow::ensure;
use meridian_crypto::Vault;
use meridian_kms::identity::is_seeded_policy;
use meridian_kms::{Grant, Key, RegionName, Role};
use meridian_scenario::key::KeyGrant;
use meridian_scenario::seed::SeededKey;

/// Compares the properties that no request can change.
///
/// # Errors
/// Names the first property that is another one.
pub fn check_immutable(
    key: &SeededKey,
    found: &Key,
    region: &RegionName,
    vault: &Vault,
) -> anyhow::Result<()> {
    let shared = &found.shared;
    let properties = [
        ("spec", shared.spec.name() == key.spec()),
        ("usage", shared.usage.name() == key.usage()),
        ("origin", shared.origin.name() == key.origin.as_str()),
        ("key material", has_given_material(key, found, vault)),
    ];
    ensure_same(&properties, region)
}

/// Compares the other properties.
///
/// # Errors
/// As [`check_immutable`].
pub fn check_mutable(key: &SeededKey, found: &Key, region: &RegionName) -> anyhow::Result<()> {
    let shared = &found.shared;
    let replicas: Vec<&RegionName> = shared.replicas.keys().collect();
    let mut wanted: Vec<&RegionName> = key.replicas.iter().collect();
    wanted.sort();
    let is_primary = matches!(found.role, Role::Primary { .. });
    let policy = key.policy_text();
    let properties = [
        ("primary region", shared.primary == key.region),
        ("replicas", !is_primary || replicas == wanted),
        ("description", found.description == key.description),
        ("tags", found.tags == key.tags),
        (
            "policy",
            is_seeded_policy(found.policy.text(), policy.as_deref()),
        ),
        (
            "resource share",
            Some(&found.consumers) == key.consumers().as_ref(),
        ),
    ];
    ensure_same(&properties, region)
}

/// Whether a key is in a state that seeding never leaves it in, and that can make a step fail.
pub fn has_changed_state(key: &SeededKey, found: &Key, vault: &Vault) -> bool {
    let shared = &found.shared;
    let given = key.materials.iter().filter_map(|it| key.read(it));
    let given: Vec<_> = given
        .flat_map(|it| vault.possible_material_ids(&key.id(), &it))
        .collect();
    let mut ids = shared.materials.iter().map(|it| &it.id);
    let has_other_imports = key.is_external()
        && matches!(found.role, Role::Primary { .. })
        && ids.any(|id| !given.contains(id) || found.sealed(id).is_none());
    !found.enabled
        || found.deletion.is_some()
        || shared.primary != key.region
        || shared.hand_over.is_some()
        || has_other_imports
}

fn ensure_same(properties: &[(&str, bool)], region: &RegionName) -> anyhow::Result<()> {
    for &(name, same) in properties {
        ensure!(
            same,
            "the key already exists in {region}, and differs from the seed file in its {name}"
        );
    }
    Ok(())
}

/// An AWS_KMS key has the material that the seed gives; imports are told otherwise.
fn has_given_material(key: &SeededKey, found: &Key, vault: &Vault) -> bool {
    let given = key.materials.first().filter(|_| !key.is_external());
    given.is_none_or(|given| {
        key.read(given).is_some_and(|material| {
            let ids = vault.possible_material_ids(&key.id(), &material);
            ids.iter().any(|id| found.shared.material(id).is_some())
        })
    })
}

/// Compares a grant.
pub fn is_same_grant(grant: &KeyGrant, found: &Grant) -> bool {
    let has_same_retiring = match (&found.retiring, &grant.retiring) {
        (Some(party), Some(arn)) => party.is_seeded_as(arn),
        (party, arn) => party.is_none() && arn.is_none(),
    };
    let operations = found.operations.iter().map(|operation| operation.name());
    found.grantee.is_seeded_as(&grant.grantee)
        && has_same_retiring
        && operations.eq(grant.operations.iter().map(String::as_str))
        && found.constraints.context_subset == grant.context_subset
        && found.constraints.context_equals == grant.context_equals
        && found.constraints.source_arn.is_none()
}
