//! Changes of a key that take effect at most once, even if a response is lost.

use meridian_crypto::{Entropy, OsEntropy};
use meridian_kms::{KeyId, Request};
use meridian_proto::v1::{
    CreateAliasRequest, CreateKeyRequest, DeleteImportedKeyMaterialRequest, KeySetState,
    ReplicateKeyRequest, RotateKeyOnDemandRequest, Tag, UpdatePrimaryRegionRequest,
};

use crate::call_failed::CallFailed;
use crate::key_set::{PENDING_IMPORT_AND_ROTATION, material, short};
use crate::key_state::{self, is_imported_in};
use crate::locate::Located;
use crate::region::Region;
use crate::retry;

/// CreateKey has no idempotency token, so the client chooses the key ID with this tag. The cluster
/// does not store it.
const KEY_ID_TAG: &str = "_meridian_key_id_";

pub fn new_key_id(multi_region: bool) -> String {
    let mut random = [0; 16];
    OsEntropy.fill(&mut random);
    KeyId::from_random(random, multi_region).to_string()
}

/// Creates the primary key, and returns its ID. `request` has its spec, usage and description.
pub async fn create(key: &Located, request: CreateKeyRequest) -> anyhow::Result<String> {
    let request = CreateKeyRequest {
        origin: Some(key.origin.clone()),
        multi_region: Some(key.multi_region),
        tags: vec![Tag {
            tag_key: Some(KEY_ID_TAG.to_owned()),
            tag_value: Some(key.key_id.clone()),
        }],
        ..request
    };
    let send = async |region: &Region| match region.create_key(request.clone()).await {
        Ok(response) => Ok(response
            .key_metadata
            .and_then(|it| it.key_id)
            .unwrap_or_default()),
        // Only an earlier attempt can have used this ID.
        Err(failed) if failed.is("AlreadyExistsException") => Ok(key.key_id.clone()),
        Err(failed) => Err(failed),
    };
    let find_result = async || {
        Ok(key_state::find(key.primary(), &key.key_id)
            .await?
            .map(|it| it.key_id))
    };
    key.primary().report_progress("creating the key");
    Ok(retry::at_most_once(key.primary(), send, find_result).await?)
}

/// Names the key in each of its regions: aliases are not shared by regions.
pub async fn create_alias(key: &Located, alias: &str, is_resumed: bool) -> anyhow::Result<()> {
    let request = Request::CreateAlias(CreateAliasRequest {
        alias_name: Some(alias.to_owned()),
        target_key_id: Some(key.key_id.clone()),
    });
    for region in &key.regions {
        key.primary()
            .report_progress(format!("creating {alias} in {}", region.name()));
        let exists = async || key_state::has_alias(region, &key.key_id, alias).await;
        if !(is_resumed && exists().await?) {
            retry::write(region, &request, exists).await?;
        }
    }
    Ok(())
}

/// Sends RotateKeyOnDemand, unless a rotation away from the material `old` has started.
pub async fn start_rotation(key: &Located, old: Option<&String>) -> Result<(), CallFailed> {
    key.primary().report_progress("starting the rotation");
    let has_started = async || {
        let state = key_state::get(key.primary(), &key.key_id).await?;
        Ok(state.rotation.is_some() || state.current_key_material_id.as_ref() != old)
    };
    if has_started().await? {
        return Ok(());
    }
    let request = Request::RotateKeyOnDemand(RotateKeyOnDemandRequest {
        key_id: Some(key.key_id.clone()),
    });
    retry::write(key.primary(), &request, has_started).await
}

/// Asks the primary to create a replica.
pub async fn replicate(key: &Located, region: &str) -> Result<(), CallFailed> {
    let request = Request::ReplicateKey(ReplicateKeyRequest {
        key_id: Some(key.key_id.clone()),
        replica_region: Some(region.to_owned()),
        ..Default::default()
    });
    key.primary()
        .report_progress(format!("replicating the key to {region}"));
    send(key.primary(), &key.key_id, &request).await
}

/// Starts to move the primary to another region.
pub async fn update_primary_region(key: &Located, region: &str) -> Result<(), CallFailed> {
    let request = Request::UpdatePrimaryRegion(UpdatePrimaryRegionRequest {
        key_id: Some(key.key_id.clone()),
        primary_region: Some(region.to_owned()),
    });
    key.primary().report_progress("changing the primary region");
    send(key.primary(), &key.key_id, &request).await
}

/// Sends a write whose effect shows in the key's state or in its aliases.
pub async fn send(region: &Region, key_id: &str, request: &Request) -> Result<(), CallFailed> {
    retry::write(region, request, async || {
        is_applied(request, region, key_id).await
    })
    .await
}

/// Whether the region shows the effect of a request whose response was lost.
async fn is_applied(request: &Request, region: &Region, key_id: &str) -> Result<bool, CallFailed> {
    let has_alias = async |alias: &Option<String>| {
        key_state::has_alias(region, key_id, alias.as_deref().unwrap_or_default()).await
    };
    let state = key_state::get(region, key_id).await?;
    Ok(match request {
        Request::EnableKey(_) => state.key_state == "Enabled",
        Request::DisableKey(_) => state.key_state == "Disabled",
        Request::ScheduleKeyDeletion(_) => key_state::is_pending_deletion(&state),
        Request::CancelKeyDeletion(_) => !key_state::is_pending_deletion(&state),
        Request::DeleteImportedKeyMaterial(it) => {
            let material = material(&state, it.key_material_id.as_deref().unwrap_or_default());
            material.is_none_or(|it| it.import_state.as_deref() == Some("PENDING_IMPORT"))
        }
        Request::CreateAlias(it) => has_alias(&it.alias_name).await?,
        Request::DeleteAlias(it) => !has_alias(&it.alias_name).await?,
        Request::ReplicateKey(it) => state
            .members
            .iter()
            .any(|member| it.replica_region.as_ref() == Some(&member.region)),
        Request::UpdatePrimaryRegion(it) => {
            it.primary_region == Some(state.handing_over_to.unwrap_or(state.primary_region))
        }
        _ => false,
    })
}

/// Whether no region can have encrypted with the material, and no rotation to it can be accepted.
fn is_unused(primary: &KeySetState, id: &str) -> bool {
    primary.role == "PRIMARY"
        && material(primary, id)
            .is_some_and(|it| it.key_material_state == PENDING_IMPORT_AND_ROTATION)
}

/// Deletes random material whose bytes are lost, if it is unused and one of `regions` lacks it.
/// Returns whether it is gone.
pub async fn discard_if_incomplete(
    key: &Located,
    regions: &[Region],
    id: &str,
) -> Result<bool, CallFailed> {
    let (primary, key_id) = (key.primary(), &key.key_id);
    let request = Request::DeleteImportedKeyMaterial(DeleteImportedKeyMaterialRequest {
        key_id: Some(key_id.clone()),
        key_material_id: Some(id.to_owned()),
    });
    key.primary().report_progress(format!(
        "checking which regions have imported {}",
        short(id)
    ));
    // The same request would delete current material, so every attempt checks again, and reads
    // the primary last.
    let check_and_delete = async |attempt: &Region| {
        let is_complete = is_imported_in(regions, key_id, id).await?;
        let state = key_state::get(primary, key_id).await?;
        if is_complete || !is_unused(&state, id) {
            return Ok(material(&state, id).is_none());
        }
        attempt.call(&request).await.map(|_| true)
    };
    retry::idempotent(primary, check_and_delete).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key_set::{CURRENT, NON_CURRENT, PENDING_ROTATION};
    use crate::test_support::state;

    #[test]
    fn only_the_primary_can_tell_that_material_is_unused() {
        for name in [
            CURRENT,
            NON_CURRENT,
            PENDING_ROTATION,
            PENDING_IMPORT_AND_ROTATION,
        ] {
            let mut key = state(&[("m", name, true)]);
            assert!(!is_unused(&key, "m"), "{name}");
            key.role = "PRIMARY".into();
            assert_eq!(is_unused(&key, "m"), name == PENDING_IMPORT_AND_ROTATION);
        }
    }
}
