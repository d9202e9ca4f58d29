//! What the regions of a cluster know of a key, for the trace and the operator.

use std::sync::Arc;

use meridian_kms::{Key, KeyRef, KeyState, MaterialState, Origin, RegionName, SYMMETRIC_DEFAULT};
use meridian_node::CallInterceptor;
use serde::{Deserialize, Serialize};

/// Expiration dates that differ by less than this count as the same.
const EXPIRY_TOLERANCE_MS: i64 = 2 * 86_400_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyFacts {
    pub primary: RegionName,
    /// The other regions that have the key.
    pub others: Vec<RegionName>,
    /// Those of them in which it is enabled.
    pub usable_in: Vec<RegionName>,
    pub is_imported: bool,
    /// RotateKeyOnDemand needs no import for it.
    pub can_rotate: bool,
    /// An enabled, customer managed, symmetric key without a change under way.
    pub is_steady: bool,
    /// A customer managed key of another type that is enabled everywhere. Only a new key can rotate it.
    #[serde(default)]
    pub rotates_by_alias: bool,
    /// A rotation has begun, and the request's region does not use the new material yet.
    #[serde(default)]
    pub awaits_rotation: bool,
    pub has_aliases: bool,
    /// Its key material expires days earlier in one region than in another.
    pub expires_unevenly: bool,
}

/// The key in each region that has it, the primary first.
pub(crate) fn copies(cluster: &CallInterceptor, key: &Key) -> Vec<(RegionName, Arc<Key>)> {
    let copy =
        |name: &RegionName| Some((name.clone(), cluster.state_of(name)?.key(&key.key)?.clone()));
    regions_of(key).filter_map(copy).collect()
}

fn regions_of(key: &Key) -> impl Iterator<Item = &RegionName> {
    std::iter::once(&key.shared.primary).chain(key.shared.replicas.keys())
}

/// When the first of the materials in a region expires. `i64::MAX` stands for never.
pub(crate) fn first_expiry_ms(key: &Key) -> i64 {
    let held = key.held.values().filter(|it| it.sealed.is_some());
    held.filter_map(|it| it.expires)
        .min()
        .map_or(i64::MAX, |it| it.0)
}

/// The older materials of a primary key that will disable it while its newest is still valid.
pub(crate) fn materials_that_expire_early(key: &Key) -> Vec<String> {
    let shared = &key.shared;
    let expiry_ms = |id| {
        let held = key.held.get(id).filter(|it| it.sealed.is_some())?;
        Some(held.expires.map_or(i64::MAX, |it| it.0))
    };
    let newest = shared
        .rotation
        .as_ref()
        .and(shared.pending())
        .or(shared.current());
    let newest_ms = newest
        .filter(|_| key.is_primary())
        .and_then(|it| expiry_ms(&it.id));
    let older = shared.materials.iter().filter(|it| is_settled(it.state));
    older
        .filter(|it| {
            expiry_ms(&it.id)
                .zip(newest_ms)
                .is_some_and(|(own, newest)| newest - own > EXPIRY_TOLERANCE_MS)
        })
        .map(|it| it.id.to_string())
        .collect()
}

fn is_settled(state: MaterialState) -> bool {
    matches!(state, MaterialState::Current | MaterialState::NonCurrent)
}

pub(crate) fn key_facts(
    cluster: &CallInterceptor,
    region: &RegionName,
    key: &KeyRef,
) -> Option<KeyFacts> {
    let state = cluster.state_of(region)?;
    let found = state.key(key)?;
    let (shared, copies) = (&found.shared, copies(cluster, found));
    let enabled = || {
        copies
            .iter()
            .filter(|(name, it)| it.state(name) == KeyState::Enabled)
    };
    let expiries = || enabled().map(|it| first_expiry_ms(&it.1));
    let current = |key: &Key| key.shared.current().map(|it| it.id);
    let is_customers_symmetric =
        shared.spec.name() == SYMMETRIC_DEFAULT && found.managed_for.is_none();
    Some(KeyFacts {
        primary: shared.primary.clone(),
        others: regions_of(found)
            .filter(|it| *it != region)
            .cloned()
            .collect(),
        usable_in: enabled()
            .map(|it| it.0.clone())
            .filter(|it| it != region)
            .collect(),
        is_imported: shared.origin == Origin::External,
        can_rotate: shared.origin == Origin::AwsKms
            && is_customers_symmetric
            && shared.rotation.is_none()
            && enabled().any(|it| it.0 == shared.primary),
        is_steady: is_customers_symmetric
            && enabled().count() == regions_of(found).count()
            && shared.rotation.is_none()
            && shared.materials.iter().all(|it| is_settled(it.state)),
        rotates_by_alias: shared.spec.name() != SYMMETRIC_DEFAULT
            && found.managed_for.is_none()
            && enabled().count() == regions_of(found).count(),
        awaits_rotation: copies.first().is_some_and(|(_, primary)| {
            primary.shared.rotation.is_some() || current(primary) != current(found)
        }),
        has_aliases: !found.aliases.is_empty(),
        expires_unevenly: expiries()
            .min()
            .zip(expiries().max())
            .is_some_and(|(first, last)| last - first > EXPIRY_TOLERANCE_MS),
    })
}
