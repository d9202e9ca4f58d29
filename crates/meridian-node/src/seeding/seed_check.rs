//! Is what is in a region what the seed says?

use anyhow::ensure;
use meridian_crypto::Vault;
use meridian_kms::identity::is_seeded_policy;
use meridian_kms::{Grant, Key, RegionName, Role};
use meridian_scenario::seed::{SeededGrant, SeededKey};

/// Compares a key.
///
/// # Errors
/// Names the first property that is another one.
pub fn check(
    key: &SeededKey,
    found: &Key,
    region: &RegionName,
    vault: &Vault,
) -> anyhow::Result<()> {
    let shared = &found.shared;
    let replicas: Vec<&RegionName> = shared.replicas.keys().collect();
    let mut wanted: Vec<&RegionName> = key.replicas.iter().collect();
    wanted.sort();
    let is_primary = matches!(found.role, Role::Primary { .. });
    let policy = key.policy_text();
    let properties = [
        ("spec", shared.spec.name() == key.spec),
        ("usage", shared.usage.name() == key.usage),
        ("origin", shared.origin.name() == key.origin),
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
        ("key material", has_given_material(key, found, vault)),
    ];
    for (name, same) in properties {
        ensure!(
            same,
            "the key already exists in {region}, and differs from the seed file in its {name}"
        );
    }
    Ok(())
}

/// An AWS_KMS key has the material that the seed gives; imports are told otherwise.
fn has_given_material(key: &SeededKey, found: &Key, vault: &Vault) -> bool {
    let given = key.materials.first().filter(|_| key.origin == "AWS_KMS");
    given.is_none_or(|given| {
        key.read(given).is_some_and(|material| {
            let ids = vault.possible_material_ids(&key.id, &material);
            ids.iter().any(|id| found.shared.material(id).is_some())
        })
    })
}

/// Compares a grant.
pub fn is_same_grant(grant: &SeededGrant, found: &Grant) -> bool {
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
