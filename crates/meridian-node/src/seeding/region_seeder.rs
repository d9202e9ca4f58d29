//! Applies the entries of a seed file that a region has not applied yet, and records each.
//!
//! Each step of a key waits for a Raft commit. Keys do not depend on each other, so many are under
//! way at once, and their steps share commits and disk flushes.

use std::fmt;

use anyhow::Context as _;
use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use meridian_api::CallError;
use meridian_kms::{Change, KeyId, SeedStep, Seeded};
use meridian_scenario::seed::{Seed, SeededKey};
use tokio::sync::Mutex;

use crate::seeding::digest::{entries_of, record_of};
use crate::seeding::key_seeder::{KeySeeder, is_temporary};
use crate::serving::kms::NodeKms;
use crate::serving::operator;

/// How many keys are under way at once.
const KEYS_AT_ONCE: usize = 256;

/// Puts every key where it is missing in the region of a node that leads.
///
/// # Errors
/// A key exists with other properties, which are named, or the region refuses it; or another region
/// has not told of a key in time, or the node does not lead any more. Of several errors, it is
/// that of the first key.
pub async fn put_all(seed: &Seed, kms: &NodeKms) -> anyhow::Result<()> {
    let region = &kms.node().region;
    if !kms.node().barrier().await {
        return Err(CallError::NoLeader.into());
    }
    let seeded = kms.node().view.applied().seeded().clone();
    // The region's own keys first, which wait for nobody.
    let (own, replicas) =
        entries_of(seed, region).partition::<Vec<_>, _>(|key| key.region == *region);
    let mut keys = own.into_iter().chain(replicas);
    let long_plan = Mutex::new(());
    let mut under_way = FuturesOrdered::new();
    let error = loop {
        for key in keys.by_ref().take(KEYS_AT_ONCE - under_way.len()) {
            under_way.push_back(put_one(key, kms, &seeded, &long_plan));
        }
        match under_way.next().await {
            None if seeded.has_finished => return Ok(()),
            None => return Ok(operator::commit(kms, Change::Seeded(SeedStep::File)).await?),
            Some(Ok(())) => {}
            Some(Err(error)) => break error,
        }
    };
    if is_temporary(&error) {
        // The next attempt would repeat an abandoned proposal, and be refused if both commit.
        while under_way.next().await.is_some() {}
    }
    Err(error)
}

/// Whether an error of [`put_all`] is about a replica of another region's key.
pub fn is_about_replica(error: &anyhow::Error) -> bool {
    let key = error.downcast_ref::<FailedKey>();
    key.is_some_and(|it| it.is_replica)
}

/// The context of an error.
#[derive(Debug)]
struct FailedKey {
    id: KeyId,
    is_replica: bool,
}

impl fmt::Display for FailedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seeding key {}", self.id)
    }
}

async fn put_one(
    key: &SeededKey,
    kms: &NodeKms,
    seeded: &Seeded,
    long_plan: &Mutex<()>,
) -> anyhow::Result<()> {
    let (reference, digest) = record_of(key);
    let recorded = seeded.keys.get(&reference);
    if recorded == Some(&digest) {
        return Ok(());
    }
    let seeder = KeySeeder {
        kms,
        key,
        account: reference.account,
        file_has_changed: recorded.is_some() || seeded.has_finished,
        long_plan,
        import_parameters: Default::default(),
    };
    seeder.put().await.with_context(|| FailedKey {
        id: key.id(),
        is_replica: key.region != kms.node().region,
    })?;
    let step = SeedStep::Key {
        key: reference,
        digest,
    };
    Ok(operator::commit(kms, Change::Seeded(step)).await?)
}
