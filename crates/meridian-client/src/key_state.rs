//! Consistent reads of a key in one region.
//!
//! DescribeKey and the other reads of KMS can be stale. The first message of WatchKeySet never is,
//! so every decision of a command rests on it.

use std::time::Duration;

use meridian_proto::v1::{DescribeKeyRequest, KeyMetadata, KeySetState};
use tonic::Status;

use crate::call_failed::CallFailed;
use crate::key_set::is_imported;
use crate::region::Region;
use crate::retry::{self, Attempts};

/// A stream has no deadline, so this limits the wait for its first message.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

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
