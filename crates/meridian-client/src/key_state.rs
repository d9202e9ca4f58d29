//! Consistent reads of a key in one region.
//!
//! DescribeKey and the other reads of KMS can be stale. The first message of WatchKeySet never is,
//! so every decision of a command rests on it.

use std::time::Duration;

use futures::future::join_all;
use meridian_proto::v1::{DescribeKeyRequest, KeyMetadata, KeySetState};
use tonic::Status;

use crate::call_failed::CallFailed;
use crate::key_set::is_imported;
use crate::region::Region;
use crate::retry::{self, Attempts};

/// A stream has no deadline, so this limits the wait for its first message.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long to wait for stale reads to catch up. It outlasts the profile `always-stale`, but a fault
/// can hide a change for any time.
const VISIBILITY_TIMEOUT: Duration = Duration::from_secs(3);
const VISIBILITY_POLL: Duration = Duration::from_millis(200);

/// The current state of the key with this ID, ARN or alias.
pub async fn get(region: &Region, key: &str) -> Result<KeySetState, CallFailed> {
    let failed = |status: Status| CallFailed::new("WatchKeySet", region.name(), &status);
    let first_message = async |region: &Region| {
        let message = region.watch_key_set(key).await?.message().await;
        let state = message.map_err(failed)?.filter(|it| !it.deleted);
        state.ok_or_else(|| failed(Status::unavailable("the stream ended")))
    };
    retry::idempotent(region, async |region| {
        let response = tokio::time::timeout(RESPONSE_TIMEOUT, first_message(region)).await;
        response.unwrap_or_else(|_| Err(failed(Status::deadline_exceeded("the request timed out"))))
    })
    .await
}

/// The same, or `None` if the region has no such key.
pub async fn find(region: &Region, key: &str) -> Result<Option<KeySetState>, CallFailed> {
    match get(region, key).await {
        Err(failed) if failed.is("NotFoundException") => Ok(None),
        state => state.map(Some),
    }
}

/// Whether the alias points to this key.
pub async fn has_alias(region: &Region, key_id: &str, alias: &str) -> Result<bool, CallFailed> {
    Ok(find(region, alias)
        .await?
        .is_some_and(|it| it.key_id == key_id))
}

/// Whether every one of the regions has imported the material.
pub async fn is_imported_in(
    regions: &[Region],
    key_id: &str,
    id: &str,
) -> Result<bool, CallFailed> {
    for region in regions {
        let state = find(region, key_id).await?;
        if !state.is_some_and(|it| is_imported(&it, id)) {
            return Ok(false);
        }
    }
    Ok(true)
}

pub fn is_pending_deletion(state: &KeySetState) -> bool {
    ["PendingDeletion", "PendingReplicaDeletion"].contains(&state.key_state.as_str())
}

/// Sends a read about a key. Besides transient errors, it retries those that the key's current
/// state shows to be stale.
pub async fn read<T>(
    region: &Region,
    key: &str,
    send: impl AsyncFn(&Region) -> Result<T, CallFailed>,
) -> Result<T, CallFailed> {
    let mut attempts = Attempts::new(region);
    loop {
        let failed = match send(&attempts.region).await {
            Ok(response) => return Ok(response),
            Err(failed) => failed,
        };
        let is_temporary = match failed.code.as_deref() {
            _ if failed.is_stale => true,
            Some("NotFoundException") => find(region, key).await?.is_some(),
            Some("KMSInvalidStateException") => !is_pending_deletion(&get(region, key).await?),
            _ => failed.is_retryable(),
        };
        if !is_temporary {
            return Err(failed);
        }
        attempts.back_off(failed).await?;
    }
}

/// Gives stale reads a short time to show the key's state and current material, so that the caller's
/// next request can rely on them. The command's work is done, so this never fails.
pub async fn wait_until_visible(regions: &[Region], key: &str) {
    let Some(first) = regions.first() else {
        return;
    };
    let is_stale = async |region: &Region| {
        let region = region.with_retry_timeout(Duration::ZERO);
        let state = match get(&region, key).await {
            Ok(state) => state,
            Err(failed) => return failed.is_retryable(),
        };
        match describe(&region, key).await {
            Ok(metadata) => !shows(&metadata, &state),
            Err(failed) => failed.is_retryable() || failed.is("NotFoundException"),
        }
    };
    let clock = first.clock();
    // The command must not time out over this.
    let timeout = VISIBILITY_TIMEOUT.min(clock.time_left() / 2);
    let deadline = clock.elapsed() + timeout;
    let poll = async {
        while join_all(regions.iter().map(&is_stale))
            .await
            .contains(&true)
            && clock.elapsed() + VISIBILITY_POLL <= deadline
        {
            first.cluster.pause(VISIBILITY_POLL).await;
        }
    };
    let _ = tokio::time::timeout(timeout, poll).await;
}

fn shows(metadata: &KeyMetadata, state: &KeySetState) -> bool {
    // DescribeKey names the material only of a symmetric encryption key.
    let material = &metadata.current_key_material_id;
    metadata.key_state.as_ref() == Some(&state.key_state)
        && (material.is_none() || *material == state.current_key_material_id)
}

/// DescribeKey. The key is found if it exists, but its metadata can be stale.
pub async fn describe(region: &Region, key: &str) -> Result<KeyMetadata, CallFailed> {
    let request = DescribeKeyRequest {
        key_id: Some(key.to_owned()),
        ..Default::default()
    };
    let response = read(region, key, async |it| {
        it.describe_key(request.clone()).await
    })
    .await?;
    Ok(response.key_metadata.map(|it| *it).unwrap_or_default())
}
