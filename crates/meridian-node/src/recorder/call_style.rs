//! How a request is made, as a history has it.

use meridian_crypto::Fingerprints;
use meridian_judge::history::Manner;
use meridian_kms::Request;
use zeroize::Zeroizing;

/// Reads it out of the request.
pub fn manner(request: &Request, fingerprints: &Fingerprints) -> Manner {
    let context = match request {
        Request::Encrypt(it) => Some(&it.encryption_context),
        Request::GenerateDataKey(it) => Some(&it.encryption_context),
        Request::GenerateDataKeyWithoutPlaintext(it) => Some(&it.encryption_context),
        _ => None,
    };
    let plaintext = match request {
        Request::Encrypt(it) => it.plaintext.as_ref(),
        _ => None,
    };
    Manner {
        request: fingerprints.of(&Zeroizing::new(request.encode_proto())),
        key_name: request.named_key().map(str::to_owned),
        has_context: context.is_some_and(|it| !it.is_empty()),
        plaintext_length: plaintext.map(|it| it.len()),
    }
}
