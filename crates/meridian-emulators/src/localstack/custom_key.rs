//! The tags of CreateKey by which LocalStack's users choose a key's ID and its material.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use meridian_crypto::{Entropy, KeyId, KeySpec, Material};
use meridian_kms::{Chosen, KmsError, Region, Request};
use meridian_proto::v1::{CreateKeyRequest, Tag};
use zeroize::Zeroizing;

const ID_TAG: &str = Region::CUSTOM_ID_TAG;
const MATERIAL_TAG: &str = "_custom_key_material_";
/// Meridian's own form of `ID_TAG`, which makes the CreateKey of `meridian key create` safe to
/// retry. It is not stored, so it needs no permission to tag.
const UNSTORED_ID_TAG: &str = "_meridian_key_id_";

const SYMMETRIC_BYTES: usize = 32;

/// The request without its material, if it has any. That tag is secret and may be longer than AWS
/// allows, so only this form is validated, logged and planned. It also lacks `UNSTORED_ID_TAG`.
pub fn without_material(request: &Request) -> Option<Request> {
    let Request::CreateKey(create) = request else {
        return None;
    };
    let is_unstored =
        |tag: &&Tag| matches!(tag.tag_key.as_deref(), Some(MATERIAL_TAG | UNSTORED_ID_TAG));
    create.tags.iter().find(is_unstored)?;
    let tags = create.tags.iter().filter(|it| !is_unstored(it));
    // Member by member, so that the material is not copied.
    Some(Request::CreateKey(CreateKeyRequest {
        tags: tags.cloned().collect(),
        bypass_policy_lockout_safety_check: create.bypass_policy_lockout_safety_check,
        custom_key_store_id: create.custom_key_store_id.clone(),
        customer_master_key_spec: create.customer_master_key_spec.clone(),
        description: create.description.clone(),
        key_spec: create.key_spec.clone(),
        key_usage: create.key_usage.clone(),
        multi_region: create.multi_region,
        origin: create.origin.clone(),
        policy: create.policy.clone(),
        xks_key_id: create.xks_key_id.clone(),
    }))
}

/// The ID and the material that the tags of a request ask for, if it has such tags.
///
/// # Errors
/// ValidationException: a value is not one that such a key can have.
pub fn chosen(request: &Request, entropy: &mut dyn Entropy) -> Result<Option<Chosen>, KmsError> {
    let Request::CreateKey(create) = request else {
        return Ok(None);
    };
    let id = tag(create, ID_TAG).or_else(|| tag(create, UNSTORED_ID_TAG));
    let material = tag(create, MATERIAL_TAG);
    if id.is_none() && material.is_none() {
        return Ok(None);
    }
    let multi_region = create.multi_region.unwrap_or(false);
    let id = match id {
        Some(text) => key_id(text, multi_region)?,
        None => {
            let mut random = [0; 16];
            entropy.fill(&mut random);
            KeyId::from_random(random, multi_region)
        }
    };
    let material = material.map(|text| read_material(create, text));
    Ok(Some(Chosen {
        id,
        material: material.transpose()?,
    }))
}

fn tag<'a>(request: &'a CreateKeyRequest, key: &str) -> Option<&'a str> {
    let mut tags = request.tags.iter();
    let tag = tags.find(|it| it.tag_key.as_deref() == Some(key))?;
    Some(tag.tag_value.as_deref().unwrap_or_default())
}

fn key_id(text: &str, multi_region: bool) -> Result<KeyId, KmsError> {
    let lowercase = text.to_ascii_lowercase();
    let id = lowercase.parse().ok();
    let id = id.filter(|_| lowercase.starts_with("mrk-") == multi_region);
    id.ok_or_else(|| {
        let expected = match multi_region {
            true => "a multi-Region key must be mrk- and 32 hex digits",
            false => "a single-Region key must be a UUID",
        };
        KmsError::validation(format!("The tag {ID_TAG} of {expected}, not '{text}'."))
    })
}

fn read_material(request: &CreateKeyRequest, text: &str) -> Result<Material, KmsError> {
    let invalid = |why: &str| KmsError::validation(format!("The tag {MATERIAL_TAG} {why}."));
    if request.origin.as_deref().is_some_and(|it| it != "AWS_KMS") {
        return Err(invalid("is only for keys of origin AWS_KMS"));
    }
    let name = request.key_spec.as_deref();
    let name = name.or(request.customer_master_key_spec.as_deref());
    let name = name.unwrap_or(KeySpec::SymmetricDefault.name());
    let bytes = decode_base64(text).filter(|it| !it.is_empty());
    let bytes = bytes.ok_or_else(|| invalid("must hold bytes in base64"))?;
    let material = KeySpec::from_name(name).and_then(|spec| match spec.mac_len() {
        None if spec.is_asymmetric() => Material::read_any_format(spec, &bytes),
        None => Material::read(spec, &resized(&bytes, SYMMETRIC_BYTES)),
        // HMAC pads a key with zeros itself, so the MACs are those of the short key.
        Some(length) => Material::read(spec, &resized(&bytes, length.max(bytes.len()))),
    });
    material.ok_or_else(|| invalid(&format!("does not hold a key of spec {name}")))
}

/// Padded with zeros, or folded by XOR. LocalStack's own examples have 16 and 24 bytes.
fn resized(bytes: &[u8], length: usize) -> Zeroizing<Vec<u8>> {
    let mut resized = Zeroizing::new(vec![0; length]);
    for (position, byte) in bytes.iter().enumerate() {
        resized[position % length] ^= byte;
    }
    resized
}

/// Ignores line breaks and padding.
pub(crate) fn decode_base64(text: &str) -> Option<Zeroizing<Vec<u8>>> {
    // Both have their full size from the start: a vector that grows leaves copies behind.
    let mut digits = Zeroizing::new(Vec::with_capacity(text.len()));
    digits.extend(
        text.bytes()
            .filter(|it| !it.is_ascii_whitespace() && *it != b'='),
    );
    let mut bytes = Zeroizing::new(vec![0; digits.len()]);
    let length = STANDARD_NO_PAD.decode_slice(&*digits, &mut bytes).ok()?;
    bytes.truncate(length);
    Some(bytes)
}
