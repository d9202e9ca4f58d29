//! Reads all keys of a cluster.
//!
//! ListKeys can be stale, so it only finds keys. Their regions and states come from consistent reads.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use meridian_proto::v1::KeySetState;

use crate::call_failed::CallFailed;
use crate::key_list::{aliases, key_ids};
use crate::region::Region;
use crate::{key_state, retry};

/// How many keys of a region are asked for at a time.
const CALLS_AT_ONCE: usize = 32;

/// Why a region did not show something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    Denied,
    NotFound,
    Unreachable,
}

/// What one region shows.
#[derive(Default)]
pub struct RegionKeys {
    pub region: String,
    /// By key ID: the keys that it lists, and those that have it as a member.
    pub states: BTreeMap<String, Result<KeySetState, Unread>>,
    /// By key ID, for the keys that it lists.
    pub origins: BTreeMap<String, String>,
    /// Pairs of a key ID and an alias.
    pub aliases: Vec<(String, String)>,
    /// The error of ListKeys or ListAliases, if the caller may not send it.
    pub denied: Option<CallFailed>,
    pub is_unreachable: bool,
}

/// Fails if no region lets the caller list its keys, but not for a single key or region.
pub async fn read(regions: &[Region]) -> Result<Vec<RegionKeys>, CallFailed> {
    let mut all = try_join_all(regions.iter().map(async |region| {
        let mut keys = RegionKeys {
            region: region.name().to_owned(),
            ..Default::default()
        };
        let result = keys.read_listed(region).await;
        keys.tolerate(result).map(|()| keys)
    }))
    .await?;
    let reachable = all.iter().filter(|it| !it.is_unreachable);
    let denials = reachable.map(|it| it.denied.as_ref().filter(|it| it.operation == "ListKeys"));
    if let Some([denied, ..]) = denials.collect::<Option<Vec<_>>>().as_deref() {
        return Err(CallFailed::clone(denied));
    }
    // A replica leads to its primary, which may know newer replicas.
    loop {
        let missing: Vec<_> = all.iter().map(|it| it.unread_keys(&all)).collect();
        if missing.iter().all(BTreeSet::is_empty) {
            return Ok(all);
        }
        let reads = all.iter_mut().zip(regions).zip(missing);
        try_join_all(reads.map(|((keys, region), ids)| keys.read_members(region, ids))).await?;
    }
}

impl RegionKeys {
    async fn read_listed(&mut self, region: &Region) -> Result<(), CallFailed> {
        // A region that is down is left out soon, but one that throttles is waited for.
        let ids = match key_ids(&region.with_retry_timeout(retry::OPTIONAL_REGION_TIMEOUT)).await {
            Err(failed) if failed.is_retryable() && !failed.is_unanswered() => {
                key_ids(region).await?
            }
            ids => ids?,
        };
        let mut states = read_each(ids, async |id| key_state::get(region, id).await).await?;
        // A stale list has keys that were deleted since.
        states.retain(|_, it| !matches!(it, Err(Unread::NotFound)));
        self.states = states;
        let readable = self
            .states
            .iter()
            .filter(|(_, it)| it.is_ok())
            .map(|(id, _)| id.clone());
        let described =
            read_each(readable, async |id| key_state::describe(region, id).await).await?;
        let origins = described
            .into_iter()
            .filter_map(|(id, it)| Some((id, it.ok()?.origin?)));
        self.origins = origins.collect();
        self.aliases = aliases(region, None).await?;
        Ok(())
    }

    /// The keys that have this region as a member, and that it was not asked for yet.
    fn unread_keys(&self, all: &[RegionKeys]) -> BTreeSet<String> {
        all.iter()
            .flat_map(|it| it.states.values().flatten())
            .filter(|key| key.members.iter().any(|it| it.region == self.region))
            .filter(|key| !self.states.contains_key(&key.key_id))
            .map(|key| key.key_id.clone())
            .collect()
    }

    async fn read_members(
        &mut self,
        region: &Region,
        ids: BTreeSet<String>,
    ) -> Result<(), CallFailed> {
        let unreachable = ids.iter().map(|id| (id.clone(), Err(Unread::Unreachable)));
        self.states.extend(unreachable);
        if self.is_unreachable {
            return Ok(());
        }
        let states = read_each(ids, async |id| key_state::get(region, id).await).await;
        let result = states.map(|it| self.states.extend(it));
        self.tolerate(result)
    }

    fn tolerate(&mut self, result: Result<(), CallFailed>) -> Result<(), CallFailed> {
        match result {
            Err(failed) if failed.is_unanswered() => self.is_unreachable = true,
            Err(failed) if failed.is("AccessDeniedException") => self.denied = Some(failed),
            result => result?,
        }
        Ok(())
    }
}

/// Stops at the first error that is not about a single key.
async fn read_each<T>(
    ids: impl IntoIterator<Item = String>,
    read: impl AsyncFn(&str) -> Result<T, CallFailed>,
) -> Result<BTreeMap<String, Result<T, Unread>>, CallFailed> {
    let reads = stream::iter(ids).map(async |id| {
        let result = match read(&id).await {
            Err(failed) if failed.is("AccessDeniedException") => Err(Unread::Denied),
            Err(failed) if failed.is("NotFoundException") => Err(Unread::NotFound),
            result => Ok(result?),
        };
        Ok((id, result))
    });
    reads.buffered(CALLS_AT_ONCE).try_collect().await
}
