//! ImportKeyMaterial: puts bytes into a key of origin EXTERNAL.
//!
//! The first material is current at once. New material for a key that has some
//! waits for its rotation; new material enters a set at the primary only, and
//! each replica then imports the same bytes as existing material. Which bytes
//! are the same is decided by the material ID, a digest: bytes never leave
//! their region (R6).

use meridian_crypto::{ImportRules, ImportToken, KeySpec, Material, MaterialId, Sealed, Vault};
use meridian_iam::legacy_arn;
use meridian_proto::v1::{ImportKeyMaterialRequest, ImportKeyMaterialResponse};
use serde::{Deserialize, Serialize};

use crate::arn::KeyRef;
use crate::error::{ErrorCode, KmsError};
use crate::key::{Key, PendingImport};
use crate::key_set::{Held, ImportId, PublicKey};
use crate::ops::get_parameters_for_import::TOKEN_LIFE_MS;
use crate::planted::{Bug, is_planted};
use crate::reason::{ReasonDetail, ReasonKind};
use crate::region::Region;
use crate::request::{Context, Naming, Operation, Planned, required};
use crate::rules::Rules;
use crate::time::{DAY_MS, Timestamp};

const OPERATION: Operation = Operation::ImportKeyMaterial;

/// An expiry may be this far ahead.
const VALID_TO_DAYS_MAX: i64 = 365;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportType {
    /// Material that the key does not have yet.
    New,
    /// The bytes of a material that is registered.
    Existing,
}

/// Unwrapped, identified and sealed again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    key: KeyRef,
    material: MaterialId,
    sealed: Sealed,
    expires: Option<Timestamp>,
    import_type: Option<ImportType>,
    /// The material that the caller says it is.
    expected: Option<MaterialId>,
    description: Option<String>,
    /// The public half of an asymmetric key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    public_key: Option<PublicKey>,
}

/// Opens the token, unwraps the material and finds out which one it is.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &ImportKeyMaterialRequest,
) -> Result<Planned<Change, ImportKeyMaterialResponse>, KmsError> {
    let import_type = match request.import_type.as_deref() {
        Some("NEW_KEY_MATERIAL") => Some(ImportType::New),
        Some(_) => Some(ImportType::Existing),
        None => None,
    };
    if import_type == Some(ImportType::New) && request.key_material_id.is_some() {
        return Err(KmsError::validation(
            "Input parameter keyMaterialId cannot be used with NEW_KEY_MATERIAL importType.",
        ));
    }
    let key_id = required(&request.key_id)?;
    let key = region.find_allowed(cx, OPERATION.action(), key_id, Naming::KeyOnly)?;
    region.check_nature(OPERATION, key)?;
    let expires = expires(request, cx.now)?;
    check_members(key, request)?;
    check_replica(key, import_type, request.key_material_description.is_some())?;
    region.check_state(OPERATION, key)?;
    let expected = request
        .key_material_id
        .as_deref()
        .map(str::parse)
        .transpose();
    let expected = expected.map_err(|_| KmsError::validation("KeyMaterialId is malformed."))?;
    let token = open_token(region, cx, key, required(&request.import_token)?)?;
    let bytes = (cx.wrapping.unwrap)(&token, required(&request.encrypted_key_material)?);
    let rules = ImportRules {
        spec: key.shared.spec,
        in_china: region.name().is_in_china(),
    };
    let violation = bytes.as_deref().and_then(|bytes| rules.violation(bytes));
    let invalid = || {
        // Damaged, or of a wrong length: recorded as one and the same answer.
        // fidelity: assumed, a private key of another spec or without a named curve gets it too.
        KmsError::bare(ErrorCode::InvalidCiphertextException).because(
            ReasonKind::KeyMaterial,
            violation.unwrap_or(
                "EncryptedKeyMaterial does not unwrap to key material of this key spec. Wrap it \
                 with the public key and the algorithm that belong to this import token.",
            ),
        )
    };
    let material = bytes.as_deref().and_then(|bytes| rules.read(bytes));
    let material = material.ok_or_else(invalid)?;
    let id = match key.shared.materials.last() {
        Some(newest)
            if import_type == Some(ImportType::Existing) && is_planted(Bug::BytesNotCompared) =>
        {
            newest.id
        }
        Some(_) | None => material_id(cx, key, &material, expected),
    };
    // Releases up to 0.3.0 accepted such material, so their keys and seed files may have it.
    let is_exempt = key.shared.material(&id).is_some() || cx.chosen.is_some();
    if violation.is_some() && !is_exempt {
        return Err(invalid());
    }
    let change = Change {
        key: key.key,
        material: id,
        sealed: cx.vault.seal(&key.key.id, &id, &material, cx.entropy),
        expires,
        import_type,
        expected,
        description: request.key_material_description.clone(),
        public_key: material.public_key_der().map(PublicKey::from_der),
    };
    effect(region, key, &change)?;
    Ok(Planned::Commit(change))
}

/// The ID under which the key has these bytes already, or else the one that they get.
fn material_id(
    cx: &Context<'_>,
    key: &Key,
    material: &Material,
    expected: Option<MaterialId>,
) -> MaterialId {
    let key_id = &key.key.id;
    let possible = cx.vault.possible_material_ids(key_id, material);
    // A key has both only if a region lost data of an earlier release and was seeded again.
    let registered = possible
        .into_iter()
        .filter(|id| key.shared.material(id).is_some())
        .min_by_key(|id| (expected != Some(*id), key.sealed(id).is_some()));
    registered.unwrap_or_else(|| match cx.chosen {
        Some(_) => Vault::seeded_material_id(key_id, material),
        None => cx.vault.material_id(key_id, material),
    })
}

/// Stores the bytes, and registers the material if it is new.
pub fn apply(region: &mut Region, change: &Change) -> Result<ImportKeyMaterialResponse, KmsError> {
    let mut key = region.readmit(OPERATION, &change.key)?;
    check_replica(&key, change.import_type, change.description.is_some())?;
    if let Some(valid_to) = change.expires {
        check_future(valid_to, region.now())?;
    }
    match effect(region, &key, change)? {
        ImportType::New => key.shared.register(
            change.material,
            change.description.clone(),
            change.public_key.clone(),
        ),
        ImportType::Existing => describe(&mut key, change),
    }
    let held = Held {
        sealed: Some(change.sealed.clone()),
        expires: change.expires,
    };
    key.held.insert(change.material, held);
    let permanent = key
        .shared
        .permanent()
        .any(|material| material.id == change.material);
    let complete = key
        .shared
        .permanent()
        .all(|material| key.sealed(&material.id).is_some());
    if permanent && complete && !key.has_lost_policy {
        key.enabled = true;
    }
    if !permanent && key.acts_as_replica() && region.rules() >= Rules::V5 {
        let id = ImportId {
            region: region.name().clone(),
            sequence: region.sequence_after(key.report.as_ref().map_or(0, |it| it.sequence)),
        };
        key.imports
            .insert(change.material, PendingImport { id, unlisted: None });
    }
    let shows_id = key.shared.spec == KeySpec::SymmetricDefault;
    region.put(key);
    Ok(ImportKeyMaterialResponse {
        key_id: Some(change.key.arn(region.name())),
        key_material_id: shows_id.then(|| change.material.to_string()),
    })
}

/// What the import is, or why it cannot be: decided on the state of the
/// moment, in plan and again in apply.
fn effect(region: &Region, key: &Key, change: &Change) -> Result<ImportType, KmsError> {
    let is_replica = key.acts_as_replica();
    let registered = key.shared.material(&change.material).is_some();
    let empty = key.shared.materials.is_empty();
    let import_type = change.import_type.unwrap_or(if empty && !is_replica {
        ImportType::New
    } else {
        ImportType::Existing
    });
    let id = change.material;
    if let Some(expected) = change.expected.filter(|expected| *expected != id) {
        return Err(KmsError::unexpected_material(expected));
    }
    match import_type {
        ImportType::New if registered => {
            let arn = key.key.arn(region.name());
            Err(KmsError::new(
                ErrorCode::IncorrectKeyMaterialException,
                format!(
                    "Key material (id: {id}) being imported as NEW_KEY_MATERIAL is already \
                     associated with KMS key {arn}."
                ),
            ))
        }
        ImportType::New => match key.shared.pending() {
            Some(pending) => {
                let (arn, pending) = (key.key.arn(region.name()), pending.id);
                Err(KmsError::invalid_state(format!(
                    "New key material (id: {id}) cannot be imported into KMS key {arn}, because \
                     another key material (id: {pending}) is pending rotation."
                ))
                .with_detail(ReasonDetail::RotationPending(key.key)))
            }
            None => Ok(ImportType::New),
        },
        ImportType::Existing if registered => Ok(ImportType::Existing),
        // Which of several materials was meant cannot be known: the current
        // one is named.
        ImportType::Existing => Err(match key.shared.current() {
            // fidelity: assumed, another private key is refused as other symmetric material is.
            Some(current) => KmsError::unexpected_material(current.id),
            None => KmsError::bare(ErrorCode::IncorrectKeyMaterialException),
        }
        .because(ReasonKind::KeyMaterial, unknown_material(key, change))
        .with_detail(ReasonDetail::UnknownMaterial(key.key, id))),
    }
}

fn unknown_material(key: &Key, change: &Change) -> &'static str {
    if key.shared.spec != KeySpec::SymmetricDefault {
        "This is not the key's material. Only a symmetric encryption key can get new material."
    } else if key.acts_as_replica() {
        "The replica key does not know this key material. Import new material into the primary \
         key first, with ImportType NEW_KEY_MATERIAL."
    } else if change.import_type.is_none() {
        "The key does not have this key material, and the request has no ImportType, which \
         defaults to EXISTING_KEY_MATERIAL. To add material, set ImportType to NEW_KEY_MATERIAL."
    } else {
        "The key does not have this key material. To add material, set ImportType to \
         NEW_KEY_MATERIAL."
    }
}

/// What only the primary may do.
fn check_replica(
    key: &Key,
    import_type: Option<ImportType>,
    described: bool,
) -> Result<(), KmsError> {
    if !key.acts_as_replica() || is_planted(Bug::ReplicaOriginates) {
        return Ok(());
    }
    if import_type == Some(ImportType::New) {
        return Err(KmsError::validation(
            "Input parameter ImportType NEW_KEY_MATERIAL cannot be used on replica Multi-Region \
             keys",
        )
        .with_detail(ReasonDetail::NotPrimary(key.key)));
    }
    if described {
        return Err(KmsError::validation(
            "Key material description can only be specified on primary Multi-Region keys",
        ));
    }
    Ok(())
}

/// Keys that are not symmetric have one material for life, and no name for it.
fn check_members(key: &Key, request: &ImportKeyMaterialRequest) -> Result<(), KmsError> {
    let given = [
        ("importType", request.import_type.is_some()),
        ("keyMaterialId", request.key_material_id.is_some()),
        (
            "keyMaterialDescription",
            request.key_material_description.is_some(),
        ),
    ];
    let spec = key.shared.spec;
    match given.into_iter().find(|(_, is_given)| *is_given) {
        Some((name, _)) if spec != KeySpec::SymmetricDefault => Err(symmetric_only(name, spec)),
        Some(_) | None => Ok(()),
    }
}

/// A member that only imports of symmetric keys have.
pub(crate) fn symmetric_only(name: &str, spec: KeySpec) -> KmsError {
    let spec = spec.name();
    KmsError::validation(format!(
        "Input parameter {name} cannot be used with {spec} imported keys."
    ))
}

fn describe(key: &mut Key, change: &Change) {
    let Some(description) = &change.description else {
        return;
    };
    for material in &mut key.shared.materials {
        if material.id == change.material {
            material.description = Some(description.clone());
        }
    }
}

/// The rules between ExpirationModel and ValidTo.
fn expires(
    request: &ImportKeyMaterialRequest,
    now: Timestamp,
) -> Result<Option<Timestamp>, KmsError> {
    let valid_to = request.valid_to.as_ref().map(Timestamp::from_proto);
    let valid_to = valid_to.map(Timestamp::whole_seconds);
    if request.expiration_model.as_deref() == Some("KEY_MATERIAL_DOES_NOT_EXPIRE") {
        return match valid_to {
            None => Ok(None),
            Some(_) => Err(KmsError::validation(
                "A validTo date cannot be set if the ExpirationModel is \
                 KEY_MATERIAL_DOES_NOT_EXPIRE",
            )),
        };
    }
    let Some(valid_to) = valid_to else {
        return Err(KmsError::validation(
            "A validTo date must be set if the ExpirationModel is KEY_MATERIAL_EXPIRES",
        ));
    };
    check_future(valid_to, now)?;
    if valid_to.0 - now.0 > VALID_TO_DAYS_MAX * DAY_MS {
        return Err(KmsError::validation(
            "ValidTo must be less than 365 days in the future",
        ));
    }
    Ok(Some(valid_to))
}

fn check_future(valid_to: Timestamp, now: Timestamp) -> Result<(), KmsError> {
    if valid_to <= now {
        return Err(KmsError::validation("ValidTo must be in the future")
            .with_detail(ReasonDetail::Expired));
    }
    Ok(())
}

fn open_token(
    region: &Region,
    cx: &Context<'_>,
    key: &Key,
    bytes: &[u8],
) -> Result<ImportToken, KmsError> {
    let invalid = || KmsError::bare(ErrorCode::InvalidImportTokenException);
    let token = cx.vault.open_token(bytes).map_err(|_| invalid())?;
    if !legacy_arn::matches(&token.key_arn, &key.key.arn(region.name())) {
        return Err(invalid());
    }
    let given_at_ms = token.expires_at_ms - TOKEN_LIFE_MS;
    // The clock of the node that gave it may have been ahead.
    let age_ms = cx.now.0.saturating_sub(given_at_ms).max(0);
    let is_too_old = cx
        .effects
        .tokens_expire_after_ms
        .is_some_and(|ms| age_ms >= i64::try_from(ms).unwrap_or(i64::MAX));
    let expired = || KmsError::bare(ErrorCode::ExpiredImportTokenException);
    if token.expires_at_ms <= cx.now.0 {
        return Err(expired().with_detail(ReasonDetail::Expired));
    }
    if is_too_old {
        return Err(expired().with_detail(ReasonDetail::TokenExpiredEarly));
    }
    Ok(token)
}

#[cfg(test)]
mod other_specs;
#[cfg(test)]
mod tests;
