//! Does a key suit an operation? The usage is checked before the key state, and the
//! algorithm after it.

use meridian_crypto::{KeySpec, MessageType, SigningAlgorithm};

use crate::arn::RegionName;
use crate::error::{ErrorCode, KmsError};
use crate::key::Key;
use crate::key_set::key_usage;
use crate::request::Operation;

/// Is the key made for this operation?
pub(crate) fn check_usage(
    operation: Operation,
    key: &Key,
    here: &RegionName,
) -> Result<(), KmsError> {
    let usage = key.shared.usage;
    if operation.key_usage().is_none_or(|needed| needed == usage) {
        return Ok(());
    }
    let (arn, usage, operation) = (key.key.arn_in(here), usage.name(), operation.name());
    Err(KmsError::new(
        ErrorCode::InvalidKeyUsageException,
        format!("{arn} key usage is {usage} which is not valid for {operation}."),
    ))
}

/// Does the key have this algorithm?
pub(crate) fn check_algorithm(key: &Key, algorithm: &str) -> Result<(), KmsError> {
    let (spec, usage) = (key.shared.spec, key.shared.usage);
    if key_usage::algorithms(spec, usage).contains(&algorithm) {
        return Ok(());
    }
    let spec = spec.name();
    Err(KmsError::new(
        ErrorCode::InvalidKeyUsageException,
        format!("Algorithm {algorithm} is incompatible with key spec {spec}."),
    ))
}

/// Does a data key operation, which needs a symmetric key, get one?
pub(crate) fn check_symmetric(key: &Key) -> Result<(), KmsError> {
    check_generates(key, "data key")
}

/// The same for data key pairs.
pub(crate) fn check_makes_pairs(key: &Key) -> Result<(), KmsError> {
    check_generates(key, "data key pair")
}

fn check_generates(key: &Key, what: &str) -> Result<(), KmsError> {
    match key.shared.spec.is_asymmetric() {
        true => Err(KmsError::new(
            ErrorCode::InvalidKeyUsageException,
            format!("You cannot generate a {what} with an asymmetric CMK"),
        )),
        false => Ok(()),
    }
}

/// May a message of this type and length be signed with this algorithm?
pub(crate) fn check_message(
    here: &RegionName,
    spec: KeySpec,
    algorithm: SigningAlgorithm,
    message_type: MessageType,
    message: &[u8],
) -> Result<(), KmsError> {
    // fidelity: assumed, AWS's texts for PRE_HASH and for China are not recorded.
    let is_unavailable = algorithm == SigningAlgorithm::Ed25519PhSha512
        && message_type != MessageType::Digest
        && here.is_in_china();
    if is_unavailable || !algorithm.takes(message_type) {
        let name = message_type.name();
        let text = match spec {
            KeySpec::EccNistEdwards25519 if message_type != MessageType::ExternalMu => format!(
                "Message type {name} is incompatible with algorithm {}.",
                algorithm.name()
            ),
            _ => format!(
                "Message type {name} is incompatible with key spec {}.",
                spec.name()
            ),
        };
        return Err(KmsError::validation(text));
    }
    let what = match message_type {
        MessageType::ExternalMu => "External Mu",
        MessageType::Digest | MessageType::PreHash | MessageType::Raw => "Digest",
    };
    match algorithm.message_len(message_type) {
        Some(length) if length != message.len() => Err(KmsError::validation(format!(
            "{what} is invalid length for algorithm {}.",
            algorithm.name()
        ))),
        Some(_) | None => Ok(()),
    }
}
