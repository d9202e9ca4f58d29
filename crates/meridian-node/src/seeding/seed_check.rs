//! Is what is in a region what the seed says?

use anyhow::ensure;
use meridian_crypto::Vault;
use meridian_kms::identity::is_seeded_policy;
use meridian_kms::{Grant, Key, Party, RegionName, Role};
use meridian_scenario::key::KeyGrant;
use meridian_scenario::key_overrides::SeededState;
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
    let policy = key.policy_in(region);
    let state = match found.deletion {
        Some(_) => SeededState::PendingDeletion,
        None if found.enabled => SeededState::Enabled,
        None => SeededState::Disabled,
    };
    let period = shared.automatic.map(|it| it.period_days);
    let missing = key.materials.iter().filter(|it| !it.is_for(region));
    let mut missing = missing.filter_map(|it| key.material_id(it));
    let elsewhere = key
        .all_aliases()
        .filter(|it| !key.aliases_in(region).contains(it));
    let mut elsewhere = elsewhere.map(String::as_str);
    let properties = [
        ("primary region", shared.primary == key.region),
        ("replicas", !is_primary || replicas == wanted),
        (
            "description",
            found.description == key.description_in(region),
        ),
        ("tags", found.tags == *key.tags_in(region)),
        ("state", key.state_in(region).is_none_or(|it| it == state)),
        (
            "rotation period",
            !is_primary || key.rotation_period_days.is_none_or(|it| Some(it) == period),
        ),
        (
            "imported key material",
            key.has_implied_states() || missing.all(|it| found.sealed(&it).is_none()),
        ),
        (
            "aliases",
            elsewhere.all(|name| found.aliases.iter().all(|it| it.as_str() != name)),
        ),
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

/// Whether a key is in a state that can make a step fail.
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

/// Whether the key has the entry's first material. In version 1, an `EXTERNAL` key need not.
fn has_given_material(key: &SeededKey, found: &Key, vault: &Vault) -> bool {
    let is_fixed = !key.has_implied_states() && !found.shared.materials.is_empty();
    let given = key.materials.first().filter(|_| is_fixed);
    given.is_none_or(|given| {
        key.read(given).is_some_and(|material| {
            let ids = vault.possible_material_ids(&key.id(), &material);
            ids.iter().any(|id| found.shared.material(id).is_some())
        })
    })
}

/// Compares a grant.
pub fn is_same_grant(grant: &KeyGrant, found: &Grant) -> bool {
    let is_same =
        |party: Option<&Party>, arn: Option<&String>, service: Option<&String>| match party {
            Some(Party::Service(name)) => service == Some(name),
            Some(party) => arn.is_some_and(|it| party.is_seeded_as(it)),
            None => arn.is_none() && service.is_none(),
        };
    let operations = found.operations.iter().map(|operation| operation.name());
    found.name.as_deref().unwrap_or_default() == grant.name
        && operations.eq(grant.operations.iter().map(String::as_str))
        && found.constraints.context_subset == grant.context_subset
        && found.constraints.context_equals == grant.context_equals
        && found.constraints.source_arn == grant.source_arn
        && is_same(
            Some(&found.grantee),
            Some(&grant.grantee),
            grant.grantee_service.as_ref(),
        )
        && is_same(
            found.retiring.as_ref(),
            grant.retiring.as_ref(),
            grant.retiring_service.as_ref(),
        )
}
