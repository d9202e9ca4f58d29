//! Importing key material takes two requests: the first gets a wrapping key and a token, the
//! second brings the material, wrapped.

use bytes::Bytes;
use meridian_crypto::{ImportRules, KeySpec, WrapError, WrappingAlgorithm, WrappingKeySpec};
use meridian_kms::RegionName;
use meridian_proto::v1::{
    GetParametersForImportRequest, GetParametersForImportResponse, ImportKeyMaterialRequest,
};

/// Whether the material of a key with this `KeySpec` can be 32 bytes long.
pub fn takes_32_bytes(spec: Option<&str>) -> bool {
    matches!(
        spec,
        None | Some("SYMMETRIC_DEFAULT" | "HMAC_224" | "HMAC_256")
    )
}

/// The length of the key material that commands and scenarios import, outside China.
pub const DEFAULT_MATERIAL_LEN: usize = 32;

/// The length of the key material that commands and scenarios import into such a key.
pub fn material_len(spec: Option<&str>, region: &str) -> usize {
    let in_china = region.parse().is_ok_and(|it: RegionName| it.is_in_china());
    match spec.map_or(Some(KeySpec::SymmetricDefault), KeySpec::from_name) {
        Some(spec @ KeySpec::SymmetricDefault) => ImportRules { spec, in_china }.raw_len(),
        _ => DEFAULT_MATERIAL_LEN,
    }
}

/// The smallest wrapping key is enough on the way to a simulation.
const WRAPPING_KEY: WrappingKeySpec = WrappingKeySpec::Rsa2048;

/// Symmetric and HMAC keys are no longer than this, and wrapped with RSA alone. Private keys
/// are longer, but for those of Ed25519.
const RSA_ALONE_BYTES_MAX: usize = 64;

/// How a private key of Ed25519 begins in PKCS#8 (RFC 8410).
const ED25519: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70";

fn algorithm(material: &[u8]) -> WrappingAlgorithm {
    match material.len() <= RSA_ALONE_BYTES_MAX && !material.starts_with(ED25519) {
        true => WrappingAlgorithm::RsaesOaepSha256,
        false => WrappingAlgorithm::RsaAesKeyWrapSha256,
    }
}

/// The first request.
pub fn parameters_request(key_id: &str, material: &[u8]) -> GetParametersForImportRequest {
    GetParametersForImportRequest {
        key_id: Some(key_id.to_owned()),
        wrapping_algorithm: Some(algorithm(material).to_string()),
        wrapping_key_spec: Some(WRAPPING_KEY.to_string()),
    }
}

/// Wraps the material for the second request.
///
/// # Errors
/// The answer to the first request has no usable wrapping key.
pub fn wrap(
    parameters: &GetParametersForImportResponse,
    material: &[u8],
) -> Result<Vec<u8>, WrapError> {
    let public_key = parameters.public_key.as_deref().unwrap_or_default();
    meridian_crypto::wrap(public_key, algorithm(material), material)
}

/// The second request: `request` says what is to be imported as what, and until when.
pub fn import_request(
    request: ImportKeyMaterialRequest,
    token: Option<Bytes>,
    wrapped: impl Into<Bytes>,
) -> ImportKeyMaterialRequest {
    let expiration_model = match request.valid_to {
        Some(_) => "KEY_MATERIAL_EXPIRES",
        None => "KEY_MATERIAL_DOES_NOT_EXPIRE",
    };
    ImportKeyMaterialRequest {
        import_token: token,
        encrypted_key_material: Some(wrapped.into()),
        expiration_model: Some(expiration_model.to_owned()),
        ..request
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_private_keys_are_wrapped_with_an_aes_key() {
        let ed25519 = [ED25519, &[7; 36]].concat();
        for (material, expected) in [
            (&[7; 32][..], WrappingAlgorithm::RsaesOaepSha256),
            (&[7; 48], WrappingAlgorithm::RsaesOaepSha256),
            (&ed25519, WrappingAlgorithm::RsaAesKeyWrapSha256),
            (&[7; 138], WrappingAlgorithm::RsaAesKeyWrapSha256),
        ] {
            assert_eq!(algorithm(material), expected);
        }
    }
}
