//! Explains why the state of a key rejects a request.

use crate::arn::RegionName;
use crate::key::Key;
use crate::key_set::{KeyState, RotationBlocker};
use crate::reason::{Reason, ReasonDetail, ReasonKind};

/// What keeps the key in this state, and what ends it.
pub(crate) fn state_reason(key: &Key, state: KeyState, region: &RegionName) -> Reason {
    let text = match state {
        KeyState::PendingImport => {
            return missing_material(key, region).with_detail(ReasonDetail::PendingImport(key.key));
        }
        KeyState::Creating if key.creating_until.is_none() => {
            RotationBlocker::AddedDuringRotation(region.clone()).to_string()
        }
        KeyState::Creating => format!("The replica key in {region} is still being created."),
        KeyState::Disabled if key.has_lost_policy => {
            RotationBlocker::PolicyLost(region.clone()).to_string()
        }
        KeyState::Disabled => {
            format!("The key is disabled in {region}. EnableKey there enables it.")
        }
        KeyState::PendingDeletion | KeyState::PendingReplicaDeletion => format!(
            "The key is scheduled for deletion in {region}. CancelKeyDeletion and then EnableKey \
             restore it."
        ),
        KeyState::Updating if key.has_given_up() => {
            RotationBlocker::Restoring(region.clone(), Vec::new()).to_string()
        }
        KeyState::Updating => {
            "The primary region of the key is changing. Retry when the key is Enabled.".to_owned()
        }
        KeyState::Unavailable => {
            "The custom key store of the key is not connected. Call ConnectCustomKeyStore."
                .to_owned()
        }
        KeyState::Enabled => "This operation does not apply to an enabled key.".to_owned(),
    };
    let reason = Reason::new(ReasonKind::KeyState, text);
    let detail = match state {
        KeyState::Creating => ReasonDetail::Creating,
        KeyState::Updating => ReasonDetail::Updating,
        KeyState::Disabled => ReasonDetail::Disabled,
        KeyState::PendingDeletion | KeyState::PendingReplicaDeletion => {
            ReasonDetail::PendingDeletion
        }
        KeyState::PendingImport | KeyState::Unavailable | KeyState::Enabled => return reason,
    };
    reason.with_detail(detail(key.key))
}

fn missing_material(key: &Key, region: &RegionName) -> Reason {
    let missing = key.shared.permanent();
    let missing = missing.filter(|it| key.sealed(&it.id).is_none());
    let ids: Vec<String> = missing.map(|it| it.id.to_string()).collect();
    let text = match ids.is_empty() {
        true => format!("No key material has been imported into this key in {region}."),
        false => format!(
            "{region} lacks key material {}: it was never imported there, has expired or was \
             deleted. Import it into {region}.",
            ids.join(", ")
        ),
    };
    Reason::new(ReasonKind::KeyMaterial, text)
}
