//! RotateKeyOnDemand: the pending imported material, or a generated one,
//! becomes current in the whole set.
//!
//! Answered when the rotation is accepted. It runs for a while, and longer if a
//! member has not prepared (R1); until it ends the old material encrypts. Asking
//! again while it runs succeeds and changes nothing, unless it lacks its material.

use meridian_crypto::{MaterialId, Sealed, Vault};
use meridian_proto::v1::{RotateKeyOnDemandRequest, RotateKeyOnDemandResponse};
use serde::{Deserialize, Serialize};

use crate::arn::KeyRef;
use crate::error::{ErrorCode, KmsError};
use crate::key::Key;
use crate::key_set::{MaterialState, ON_DEMAND_ROTATIONS_MAX, Origin, RotationType};
use crate::planted::{Bug, is_planted};
use crate::reason::{Reason, ReasonDetail, ReasonKind};
use crate::region::Region;
use crate::region::automatic_rotation::{associate, generate};
use crate::request::{Context, Operation, Planned};
use crate::rules::Rules;
use crate::time::Timestamp;

const OPERATION: Operation = Operation::RotateKeyOnDemand;

/// How long a rotation takes, in milliseconds, unless a fault has it take longer.
/// AWS takes from 45 seconds to 7 minutes; this is enough to be seen by a client
/// that looks for its start once a second.
pub const ROTATION_TAKES_MS: u64 = 2000;

/// The key, when its rotation ends and, for origin AWS_KMS, its next material.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    key: KeyRef,
    ends: Timestamp,
    generated: Option<(MaterialId, Sealed)>,
}

/// Checks, and generates what is needed.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &RotateKeyOnDemandRequest,
) -> Result<Planned<Change, RotateKeyOnDemandResponse>, KmsError> {
    let key = region.admit(cx, OPERATION, &request.key_id)?;
    check(region, key, region.now().max(cx.now))?;
    let generated = match key.shared.origin {
        Origin::AwsKms => Some(match cx.chosen.take().and_then(|it| it.material) {
            None => generate(key, cx.vault, cx.entropy),
            Some(seeded) => {
                let id = Vault::seeded_material_id(&key.key.id, &seeded);
                (id, cx.vault.seal(&key.key.id, &id, &seeded, cx.entropy))
            }
        }),
        // Keys in custom key stores have been refused.
        Origin::External | Origin::AwsCloudHsm | Origin::ExternalKeyStore => None,
    };
    let takes_ms = i64::try_from(cx.effects.rotation_takes_ms).unwrap_or(i64::MAX);
    Ok(Planned::Commit(Change {
        key: key.key,
        ends: cx.now.plus_ms(takes_ms),
        generated,
    }))
}

/// Accepts the rotation.
pub fn apply(region: &mut Region, change: &Change) -> Result<RotateKeyOnDemandResponse, KmsError> {
    let mut key = region.readmit(OPERATION, &change.key)?;
    let now = region.now();
    check(region, &key, now)?;
    if key.shared.rotation.is_none() {
        if let Some((id, sealed)) = &change.generated {
            associate(&mut key, *id, sealed.clone());
        }
        key.shared.on_demand_rotations += 1;
        key.shared
            .accept_rotation(RotationType::OnDemand, now, change.ends);
        region.put(key);
    }
    Ok(RotateKeyOnDemandResponse {
        key_id: Some(change.key.arn(region.name())),
    })
}

/// What the table of key states does not say.
fn check(region: &Region, key: &Key, now: Timestamp) -> Result<(), KmsError> {
    let arn = key.key.arn(region.name());
    let is_ready = key
        .shared
        .pending()
        .is_some_and(|it| it.state == MaterialState::PendingRotation);
    // fidelity: assumed, the errors about missing material also apply during a rotation.
    let lacks_material = !is_ready && key.shared.origin == Origin::External;
    match key.shared.rotation.as_ref().map(|it| it.kind) {
        Some(RotationType::OnDemand) if lacks_material && region.rules() >= Rules::V5 => {}
        Some(RotationType::OnDemand) => return Ok(()),
        Some(_) => return Err(conflict(&arn).with_detail(ReasonDetail::RotationPending(key.key))),
        None if key.rotates_automatically_soon(now) => return Err(conflict(&arn)),
        None => {}
    }
    if key.shared.origin == Origin::External {
        match key.shared.pending() {
            Some(_) if is_ready => {}
            Some(pending) => {
                let error = KmsError::invalid_state(
                    "Cannot perform key material rotation: Key material has not been imported \
                     for replicas of the Multi-Region key.",
                );
                return Err(error.with_reason(awaited(key, &pending.id)));
            }
            None => {
                return Err(KmsError::invalid_state(format!(
                    "No available key material pending rotation for the key: {arn}."
                )));
            }
        }
    }
    let reached = key.shared.on_demand_rotations >= ON_DEMAND_ROTATIONS_MAX;
    if reached && !is_planted(Bug::RotationsUnlimited) {
        return Err(KmsError::new(
            ErrorCode::LimitExceededException,
            format!(
                "The on-demand rotations limit has been reached for the given keyId. No more \
                 on-demand rotations can be performed for this key: {arn}"
            ),
        ));
    }
    Ok(())
}

/// Says which regions the rotation to this material is waiting for.
fn awaited(key: &Key, material: &MaterialId) -> Reason {
    let lacking: Vec<_> = key
        .shared
        .lacking(material, key.reports())
        .cloned()
        .collect();
    let regions: Vec<&str> = lacking.iter().map(|it| it.as_str()).collect();
    let text = match regions.is_empty() {
        true => format!("The primary region lacks key material {material}. Import it again."),
        false => format!(
            "The primary region has no acknowledgement that key material {material} was imported \
             into {}.",
            regions.join(", ")
        ),
    };
    let detail = ReasonDetail::ImportsUnconfirmed(key.key, *material, lacking);
    Reason::new(ReasonKind::KeyMaterial, text).with_detail(detail)
}

// fidelity: assumed, AWS documents the code and not the text.
fn conflict(arn: &str) -> KmsError {
    KmsError::new(
        ErrorCode::ConflictException,
        format!("A key rotation is in progress or scheduled to begin soon for {arn}."),
    )
}

#[cfg(test)]
mod tests {
    use crate::fixture::{DAY_MS, START, TestRegion, refusal};

    fn current(us: &mut TestRegion, key: &str) -> String {
        us.describe(key).current_key_material_id.unwrap()
    }

    #[test]
    fn the_old_material_encrypts_until_the_rotation_ends() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        let first = current(&mut us, &key);
        assert_eq!(us.rotate(&key).unwrap().key_id, Some(us.arn(&key)));
        us.pass(1999);
        let status = us.rotation_status(&key).unwrap();
        assert_eq!(status.on_demand_rotation_start_date, Some(START.to_proto()));
        assert_eq!(current(&mut us, &key), first);
        assert_eq!(us.rotations(&key), []);
        let old = us.encrypt(&key, "old").unwrap();
        us.pass(1);
        let status = us.rotation_status(&key).unwrap();
        assert_eq!(status.on_demand_rotation_start_date, None);
        let listed = us.rotations(&key).remove(0);
        assert_eq!(listed.key_material_id, Some(current(&mut us, &key)));
        assert_eq!(listed.rotation_type.as_deref(), Some("ON_DEMAND"));
        assert_eq!(listed.rotation_date, Some(START.plus_ms(2000).to_proto()));
        assert_eq!(us.decrypt_with(&old).unwrap(), ("old".into(), first));
    }

    #[test]
    fn asked_for_again_while_it_runs_it_is_one_rotation() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        for _ in 0..25 {
            us.rotate(&key).unwrap();
            us.pass(1000);
            us.rotate(&key).unwrap();
            us.pass(1000);
        }
        assert_eq!(us.rotations(&key).len(), 25);
        assert!(refusal(us.rotate(&key)).starts_with("LimitExceededException"));
    }

    #[test]
    fn neither_disabling_the_key_nor_scheduling_its_deletion_stops_it() {
        let mut us = TestRegion::new("us-east-1");
        let (one, other) = (us.create(), us.create());
        us.rotate(&one).unwrap();
        us.rotate(&other).unwrap();
        us.disable(&one).unwrap();
        us.schedule_deletion(&other).unwrap();
        us.pass(2000);
        for key in [one, other] {
            assert_eq!(us.rotations(&key).len(), 1);
        }
    }

    #[test]
    fn without_its_material_it_runs_on_and_changes_nothing() {
        let mut us = TestRegion::new("us-east-1");
        let (key, first) = us.create_imported(false, 1);
        let second = us.import(&key, 2, "NEW_KEY_MATERIAL").unwrap();
        us.rotate(&key).unwrap();
        us.delete_material(&key, Some(&second)).unwrap();
        us.pass(1999);
        let started = |us: &mut TestRegion| {
            let status = us.rotation_status(&key).unwrap();
            status.on_demand_rotation_start_date
        };
        assert_eq!(started(&mut us), Some(START.to_proto()));
        us.pass(1);
        assert_eq!(started(&mut us), None);
        assert_eq!(current(&mut us, &key), first);
        assert_eq!(us.rotations(&key), []);
    }

    #[test]
    fn it_turns_to_what_is_imported_in_place_of_its_material() {
        let mut us = TestRegion::new("us-east-1");
        let (key, _) = us.create_imported(false, 1);
        let second = us.import(&key, 2, "NEW_KEY_MATERIAL").unwrap();
        us.rotate(&key).unwrap();
        us.delete_material(&key, Some(&second)).unwrap();
        let third = us.import(&key, 3, "NEW_KEY_MATERIAL").unwrap();
        us.pass(2000);
        assert_eq!(current(&mut us, &key), third);
        let nothing = "No available key material pending rotation for the key";
        assert!(refusal(us.rotate(&key)).contains(nothing));
    }

    #[test]
    fn imported_material_has_to_be_waiting() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create_external(false);
        let arn = us.arn(&key);
        let pending_import = format!("KMSInvalidStateException: {arn} is pending import.");
        assert_eq!(refusal(us.rotate(&key)), pending_import);
        us.import(&key, 1, "NEW_KEY_MATERIAL").unwrap();
        let nothing = format!(
            "KMSInvalidStateException: No available key material pending rotation for the key: \
             {arn}."
        );
        assert_eq!(refusal(us.rotate(&key)), nothing);
        let second = us.import(&key, 2, "NEW_KEY_MATERIAL").unwrap();
        us.rotate_to_the_end(&key);
        assert_eq!(us.describe(&key).current_key_material_id, Some(second));
        assert_eq!(
            us.material_states(&key),
            ["NON_CURRENT/IMPORTED", "CURRENT/IMPORTED"]
        );
        assert_eq!(refusal(us.rotate(&key)), nothing);
    }

    #[test]
    fn a_key_of_one_region_may_rotate_to_material_that_has_expired() {
        let mut us = TestRegion::new("us-east-1");
        let (key, _) = us.create_imported(false, 1);
        let valid_to = us.now.plus_days(1);
        us.import_as(&key, 2, |request| {
            request.import_type = Some("NEW_KEY_MATERIAL".into());
            request.expiration_model = Some("KEY_MATERIAL_EXPIRES".into());
            request.valid_to = Some(valid_to.to_proto());
        })
        .unwrap();
        us.pass_days(1);
        us.rotate_to_the_end(&key);
        assert_eq!(us.state(&key), "PendingImport");
    }

    #[test]
    fn a_disabled_key_does_not_rotate() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        us.disable(&key).unwrap();
        let disabled = format!("DisabledException: {} is disabled.", us.arn(&key));
        assert_eq!(refusal(us.rotate(&key)), disabled);
    }

    #[test]
    fn an_automatic_rotation_within_20_minutes_is_not_overtaken() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        us.enable_rotation(&key, Some(90)).unwrap();
        us.now = START.plus_ms(90 * DAY_MS - 20 * 60 * 1000 - 2001);
        us.rotate_to_the_end(&key);
        us.now = us.now.plus_ms(1);
        assert!(refusal(us.rotate(&key)).starts_with("ConflictException"));
    }

    #[test]
    fn automatic_rotations_do_not_count_towards_the_25() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        us.enable_rotation(&key, Some(90)).unwrap();
        us.pass_days(90);
        for _ in 0..25 {
            us.rotate_to_the_end(&key);
        }
        assert!(refusal(us.rotate(&key)).starts_with("LimitExceededException"));
        us.pass_days(90);
        assert_eq!(us.rotations(&key).len(), 27);
    }
}
