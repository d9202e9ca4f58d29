//! What the regions of a cluster know of a key, for the trace and the operator.

use std::sync::Arc;

use meridian_kms::{Key, KeyRef, KeyState, MaterialState, Origin, RegionName, SYMMETRIC_DEFAULT};
use meridian_node::CallInterceptor;

use crate::trace::KeyFacts;

const DAY_MS: i64 = 86_400_000;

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
    let is_customers_symmetric =
        shared.spec.name() == SYMMETRIC_DEFAULT && found.managed_for.is_none();
    let is_settled = |it| matches!(it, MaterialState::Current | MaterialState::NonCurrent);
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
        has_aliases: !found.aliases.is_empty(),
        expires_unevenly: expiries()
            .min()
            .zip(expiries().max())
            .is_some_and(|(first, last)| last - first > 2 * DAY_MS),
    })
}
