//! Which material a cryptographic operation uses, and the parameters that all
//! of them share.

pub mod asymmetric;
pub mod recipient;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_crypto::{CiphertextKind, HotMaterial, MaterialId, Proxied, Vault, key_needed};
use meridian_proto::MemberValue;
use zeroize::Zeroizing;

use crate::arn::{KeyRef, KmsArn, RegionName};
use crate::error::{ErrorCode, KmsError};
use crate::key::Key;
use crate::key_set::{KeyState, Origin, RegisteredMaterial, SYMMETRIC_DEFAULT};
use crate::planning::external;
use crate::planted::{Bug, is_planted};
use crate::reason::{ReasonDetail, ReasonKind};
use crate::region::Region;
use crate::request::{Context, Halt, Naming, Operation, Request};

/// What asks for such a dry run.
const IGNORE_CIPHERTEXT: &str = "IGNORE_CIPHERTEXT";

/// The most bytes in the keys and values of an encryption context. AWS publishes no limit; this is
/// the additional authenticated data that it requires an external key store proxy to accept.
// fidelity: assumed
const CONTEXT_BYTES_MAX: usize = 8192;

/// Only new ciphertexts are limited, so those that earlier releases made still decrypt.
fn check_context_size(request: &Request) -> Result<(), KmsError> {
    let member = match request {
        Request::Decrypt(_) => return Ok(()),
        Request::ReEncrypt(_) => "DestinationEncryptionContext",
        _ => "EncryptionContext",
    };
    let Some(MemberValue::Map(context)) = request.member(member) else {
        return Ok(());
    };
    let bytes: usize = context
        .iter()
        .map(|(key, value)| key.len() + value.len())
        .sum();
    if bytes <= CONTEXT_BYTES_MAX {
        return Ok(());
    }
    Err(KmsError::validation(format!(
        "{member} is too large: its keys and values have {bytes} bytes, and the maximum is \
         {CONTEXT_BYTES_MAX}."
    )))
}

/// An encryption context has a limited size and no empty values. Asked before anything is looked up.
pub(crate) fn check_contexts(request: &Request) -> Result<(), KmsError> {
    check_context_size(request)?;
    let members = [
        "EncryptionContext",
        "SourceEncryptionContext",
        "DestinationEncryptionContext",
    ];
    let has_empty_value = |member| match request.member(member) {
        Some(MemberValue::Map(context)) => context.values().any(String::is_empty),
        _ => false,
    };
    match members.into_iter().any(has_empty_value) {
        true => Err(KmsError::validation("Invalid EncryptionContext")),
        false => Ok(()),
    }
}

/// Encrypts under a key of any origin; under one in an external key store, in
/// two layers. Returns the ciphertext and the material of the inner one.
pub(crate) fn encrypt(
    region: &Region,
    cx: &mut Context<'_>,
    operation: Operation,
    key: &Key,
    kind: CiphertextKind,
    context: &BTreeMap<String, String>,
    plaintext: &[u8],
) -> Result<(Vec<u8>, MaterialId), Halt> {
    let (inner, material) = encrypt_here(cx, key, kind, context, plaintext)?;
    if key.shared.origin != Origin::ExternalKeyStore {
        return Ok((inner, material));
    }
    let sealed = external::seal(region, cx, operation, key, context, inner)?;
    Ok((sealed, material))
}

/// Encrypts under the current material that KMS has for the key.
pub(crate) fn encrypt_here(
    cx: &mut Context<'_>,
    key: &Key,
    kind: CiphertextKind,
    context: &BTreeMap<String, String>,
    plaintext: &[u8],
) -> Result<(Vec<u8>, MaterialId), KmsError> {
    let current = key
        .shared
        .current()
        .map(|material| material.id)
        .ok_or_else(internal)?;
    let hot = open(cx.vault, key, &current)?.ok_or_else(internal)?;
    let blob = meridian_crypto::encrypt(
        &hot,
        kind,
        &key.key.id,
        &current,
        context,
        plaintext,
        cx.entropy,
    );
    Ok((blob, current))
}

/// What a ciphertext decrypted to.
pub(crate) struct Decrypted {
    pub key: KeyRef,
    /// None for keys whose materials have no ID that AWS shows: asymmetric ones
    /// and those in a custom key store.
    pub material: Option<MaterialId>,
    pub algorithm: &'static str,
    pub plaintext: Zeroizing<Vec<u8>>,
}

/// What Decrypt and the source side of ReEncrypt are given.
pub(crate) struct Source<'a> {
    pub operation: Operation,
    pub blob: &'a [u8],
    pub key_id: Option<&'a str>,
    pub algorithm: &'a Option<String>,
    pub context: &'a BTreeMap<String, String>,
}

impl Source<'_> {
    /// The permission that it takes.
    pub(crate) fn action(&self) -> &'static str {
        match self.operation {
            Operation::ReEncrypt => "kms:ReEncryptFrom",
            operation => operation.action(),
        }
    }
}

/// Decrypts under the material that the ciphertext names.
pub(crate) fn decrypt(
    region: &Region,
    cx: &mut Context<'_>,
    source: &Source<'_>,
) -> Result<Decrypted, Halt> {
    if is_asymmetric(source.algorithm) {
        if source.key_id.is_none() {
            // Only a symmetric ciphertext says by itself which key it needs.
            return Err(KmsError::validation("KeyId must not be null").into());
        }
        return Ok(asymmetric::decrypt(region, cx, source)?);
    }
    let action = source.action();
    let needed = key_needed(source.blob).ok_or_else(|| {
        let why = "CiphertextBlob is not a symmetric ciphertext of Meridian. It may be truncated, \
                   base64-encoded twice, or made by AWS or another emulator.";
        invalid_ciphertext().because(ReasonKind::InvalidRequest, why)
    })?;
    let key = region.find_by_ciphertext(cx, action, needed)?;
    if let Some(key_id) = source.key_id {
        check_is_named(region, cx, action, key_id, key)?;
    }
    region.check(source.operation, key)?;
    let external = key.shared.origin == Origin::ExternalKeyStore;
    let sealed = Proxied::parse(source.blob);
    let blob = match &sealed {
        // Neither layer is enough by itself.
        _ if external != sealed.is_some() => return Err(invalid_ciphertext().into()),
        Some(sealed) => {
            let context = source.context;
            let inner = external::open(region, cx, source.operation, key, context, sealed)?;
            Cow::Owned(inner)
        }
        None => Cow::Borrowed(source.blob),
    };
    let header = meridian_crypto::parse(&blob).ok_or_else(invalid_ciphertext)?;
    if header.key_id != key.key.id {
        return Err(invalid_ciphertext().into());
    }
    let decrypted = match key.shared.material(&header.material_id) {
        Some(named) if !may_decrypt(named) => None,
        Some(named) => {
            let hot = open(cx.vault, key, &named.id)?
                .ok_or_else(|| KeyState::PendingImport.refusal(key.key.arn_in(region.name())))?;
            meridian_crypto::decrypt(&hot, &blob, source.context).map(|it| (named.id, it))
        }
        None => decrypt_with_any_material(cx.vault, key, &blob, source.context)?,
    };
    let failed = || not_decrypted(key, &header.material_id, region.name());
    let (id, plaintext) = decrypted.ok_or_else(failed)?;
    Ok(Decrypted {
        key: key.key,
        material: (!key.shared.origin.is_custom()).then_some(id),
        algorithm: SYMMETRIC_DEFAULT,
        plaintext,
    })
}

/// The error for a well-formed ciphertext that names this material and does not decrypt.
fn not_decrypted(key: &Key, material: &MaterialId, region: &RegionName) -> KmsError {
    match key.shared.material(material) {
        Some(_) => invalid_ciphertext().because(
            ReasonKind::EncryptionContext,
            "The encryption context differs from the one used to encrypt, or the ciphertext was \
             modified.",
        ),
        None => invalid_ciphertext().because(
            ReasonKind::KeyMaterial,
            format!(
                "The ciphertext names key material {material}, which the key in {region} does not \
                 have. Its other key material does not decrypt it with this encryption context."
            ),
        ).with_detail(ReasonDetail::UnknownMaterial(key.key, *material)),
    }
}

/// A pending material has encrypted nothing, unless another region has switched to it already
/// (R2), or this region had before it was put back.
fn may_decrypt(material: &RegisteredMaterial) -> bool {
    material.state.is_permanent() || !is_planted(Bug::PendingDoesNotDecrypt)
}

/// A plaintext, and the material that decrypted it.
type PlaintextOf = (MaterialId, Zeroizing<Vec<u8>>);

/// Decrypts a ciphertext whose material ID the key does not have. Another cluster may have made it
/// with the same key ID and the same bytes under another material ID (decision 25).
fn decrypt_with_any_material(
    vault: &Vault,
    key: &Key,
    blob: &[u8],
    context: &BTreeMap<String, String>,
) -> Result<Option<PlaintextOf>, KmsError> {
    for material in key.shared.materials.iter().filter(|it| may_decrypt(it)) {
        if let Some(hot) = open(vault, key, &material.id)?
            && let Some(plaintext) = meridian_crypto::decrypt(&hot, blob, context)
        {
            return Ok(Some((material.id, plaintext)));
        }
    }
    Ok(None)
}

/// Does the request name the key that its ciphertext needs?
fn check_is_named(
    region: &Region,
    cx: &Context<'_>,
    action: &'static str,
    key_id: &str,
    key: &Key,
) -> Result<(), KmsError> {
    // Recorded: a related key's ARN is the wrong key, not an unknown one.
    let incorrect = || {
        let arn = key.key.arn(region.name());
        let why = format!("The ciphertext needs the key {arn}, but the request names {key_id}.");
        incorrect_key().because(ReasonKind::InvalidRequest, why)
    };
    if names_another_region(key_id, region.name()) {
        return Err(incorrect());
    }
    let named = region.find_visible(cx, action, key_id, Naming::KeyOrAlias)?;
    match named.key == key.key {
        true => Ok(()),
        false => Err(incorrect()),
    }
}

/// Opens what KMS has encrypted under this key a moment ago.
pub(crate) fn reopen(
    vault: &Vault,
    key: &Key,
    blob: &[u8],
    context: &BTreeMap<String, String>,
) -> Result<Zeroizing<Vec<u8>>, KmsError> {
    let header = meridian_crypto::parse(blob).ok_or_else(internal)?;
    let hot = open(vault, key, &header.material_id)?.ok_or_else(internal)?;
    meridian_crypto::decrypt(&hot, blob, context).ok_or_else(internal)
}

/// True for a well-formed ARN of a key or alias in another region.
fn names_another_region(key_id: &str, here: &RegionName) -> bool {
    KmsArn::parse(key_id).is_ok_and(|arn| arn.region != here.as_str())
}

/// Opens a material whose bytes are here; nothing if they are not.
pub(crate) fn open(
    vault: &Vault,
    key: &Key,
    id: &MaterialId,
) -> Result<Option<Arc<HotMaterial>>, KmsError> {
    let Some(sealed) = key.sealed(id) else {
        return Ok(None);
    };
    vault
        .open(&key.key.id, id, sealed)
        .map(Some)
        .map_err(|_| internal())
}

/// Does the request ask for another algorithm than that of symmetric keys?
pub(crate) fn is_asymmetric(algorithm: &Option<String>) -> bool {
    algorithm
        .as_deref()
        .is_some_and(|algorithm| algorithm != SYMMETRIC_DEFAULT)
}

/// A dry run ends here: everything would have worked.
pub(crate) fn stop_dry_run(dry_run: Option<bool>) -> Result<(), KmsError> {
    match dry_run {
        Some(true) => Err(KmsError::new(
            ErrorCode::DryRunOperationException,
            "The request would have succeeded, but the DryRun option is set.",
        )),
        Some(false) | None => Ok(()),
    }
}

/// Does a dry run leave the ciphertext alone, and only check the caller?
pub(crate) fn ignores_ciphertext(dry_run: Option<bool>, modifiers: &[String]) -> bool {
    dry_run == Some(true) && modifiers.iter().any(|it| it == IGNORE_CIPHERTEXT)
}

/// The schema cannot require the ciphertext, because a dry run may omit it.
pub(crate) fn missing_ciphertext() -> KmsError {
    KmsError::validation(
        "1 validation error detected: Value null at 'ciphertextBlob' failed to satisfy \
         constraint: Member must not be null",
    )
}

/// A ciphertext, or its context, that does not open.
pub(crate) fn invalid_ciphertext() -> KmsError {
    KmsError::bare(ErrorCode::InvalidCiphertextException)
}

/// The request names another key than the ciphertext.
pub(crate) fn incorrect_key() -> KmsError {
    KmsError::new(
        ErrorCode::IncorrectKeyException,
        "The key ID in the request does not identify a CMK that can perform this operation.",
    )
}

/// State and vault do not fit together: a fault of the service.
pub(crate) fn internal() -> KmsError {
    KmsError::bare(ErrorCode::KMSInternalException)
}

/// The ARN of a key in a region, as responses name it.
pub(crate) fn arn(key: &KeyRef, region: &RegionName) -> Option<String> {
    Some(key.arn(region))
}
