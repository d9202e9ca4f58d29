//! What AWS would answer when a request cannot be carried out: one code and,
//! mostly, one exact text.
//!
//! The constructors hold every text that more than one operation uses, so that
//! a text stands in one place (wire-level errors are in `meridian-api`).

use std::fmt;

use crate::arn::{KeyRef, RegionName};
use crate::reason::{Reason, ReasonDetail, ReasonKind};

macro_rules! error_codes {
    ($($(#[$doc:meta])* $code:ident),* $(,)?) => {
        /// An AWS error code of the KMS API.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum ErrorCode { $($(#[$doc])* $code),* }

        impl ErrorCode {
            pub const ALL: &'static [ErrorCode] = &[$(ErrorCode::$code),*];

            /// The code as the wire has it.
            pub fn name(self) -> &'static str {
                match self { $(ErrorCode::$code => stringify!($code)),* }
            }

            pub fn from_name(name: &str) -> Option<ErrorCode> {
                match name { $(stringify!($code) => Some(ErrorCode::$code),)* _ => None }
            }
        }
    };
}

error_codes! {
    /// The caller may not do this, or may not know whether the key exists.
    AccessDeniedException,
    /// The alias, or the related key in that Region, exists.
    AlreadyExistsException,
    /// The cluster belongs to another key store.
    CloudHsmClusterInUseException,
    /// The cluster cannot be a key store as it is.
    CloudHsmClusterInvalidConfigurationException,
    CloudHsmClusterNotActiveException,
    /// There is no such cluster.
    CloudHsmClusterNotFoundException,
    /// The cluster shares no backup with the one before.
    CloudHsmClusterNotRelatedException,
    /// An automatic rotation runs or is about to.
    ConflictException,
    /// The key store holds keys.
    CustomKeyStoreHasCMKsException,
    /// The connection state of the key store does not allow this.
    CustomKeyStoreInvalidStateException,
    /// Another key store has this name.
    CustomKeyStoreNameInUseException,
    /// There is no such key store.
    CustomKeyStoreNotFoundException,
    /// Something behind the service did not answer in time; retry.
    DependencyTimeoutException,
    /// The key is disabled.
    DisabledException,
    /// The request would have succeeded.
    DryRunOperationException,
    /// The import token is older than a day.
    ExpiredImportTokenException,
    /// The ciphertext was made by another key.
    IncorrectKeyException,
    /// Not the material that this key expects.
    IncorrectKeyMaterialException,
    /// The certificate is not that of the cluster.
    IncorrectTrustAnchorException,
    /// The alias name is not valid.
    InvalidAliasNameException,
    /// Not an ARN that the operation accepts.
    InvalidArnException,
    /// A ciphertext, its context or wrapped material cannot be opened.
    InvalidCiphertextException,
    /// There is no such grant ID.
    InvalidGrantIdException,
    /// A grant token is unknown.
    InvalidGrantTokenException,
    /// The import token is damaged or belongs to another key.
    InvalidImportTokenException,
    /// The key's usage does not allow this.
    InvalidKeyUsageException,
    /// The pagination marker is not one that was given out.
    InvalidMarkerException,
    /// The service failed; retry.
    KMSInternalException,
    /// The HMAC is not that of the message.
    KMSInvalidMacException,
    /// The signature is not that of the message.
    KMSInvalidSignatureException,
    /// The key state or a material state does not allow this.
    KMSInvalidStateException,
    /// The key cannot be reached at the moment; retry.
    KeyUnavailableException,
    /// A quota is used up.
    LimitExceededException,
    /// The policy is not a policy.
    MalformedPolicyDocumentException,
    /// The alias prefix is reserved.
    NotAuthorizedException,
    /// No such key, alias or Region.
    NotFoundException,
    /// The tags break a rule.
    TagException,
    /// Too many requests in a second; retry.
    ThrottlingException,
    /// This kind of key or parameter does not support the operation.
    UnsupportedOperationException,
    /// The request breaks a rule of its own.
    ValidationException,
    /// Another key of the key store is this external key.
    XksKeyAlreadyInUseException,
    /// The external key cannot be used as it is.
    XksKeyInvalidConfigurationException,
    /// The proxy knows no such external key.
    XksKeyNotFoundException,
    /// The proxy refuses the credential.
    XksProxyIncorrectAuthenticationCredentialException,
    /// The proxy cannot serve this key store as it is.
    XksProxyInvalidConfigurationException,
    /// The proxy answers what cannot be understood.
    XksProxyInvalidResponseException,
    /// Another key store has this endpoint.
    XksProxyUriEndpointInUseException,
    /// Another key store has this endpoint and path.
    XksProxyUriInUseException,
    /// The proxy cannot be reached.
    XksProxyUriUnreachableException,
    /// Another key store has this endpoint service.
    XksProxyVpcEndpointServiceInUseException,
    /// The endpoint service cannot be used as it is.
    XksProxyVpcEndpointServiceInvalidConfigurationException,
    /// There is no such endpoint service.
    XksProxyVpcEndpointServiceNotFoundException,
}

/// An AWS error: always definite, nothing has happened.
#[derive(Clone, Debug, Eq)]
pub struct KmsError {
    pub code: ErrorCode,
    /// AWS's text; some errors have none.
    pub message: Option<String>,
    /// For the request log. The client never sees it.
    pub reason: Option<Box<Reason>>,
}

/// Errors are equal if a client cannot tell them apart.
impl PartialEq for KmsError {
    fn eq(&self, other: &KmsError) -> bool {
        self.code == other.code && self.message == other.message
    }
}

impl fmt::Display for KmsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.code.name()),
            None => f.write_str(self.code.name()),
        }
    }
}

impl std::error::Error for KmsError {}

/// The most bytes of a message. AWS's messages repeat the offending value; this leaves room for
/// the longest one in its model, a policy of 131,072 characters.
const MESSAGE_BYTES_MAX: usize = 160 * 1024;

/// Removes the middle of a message that is longer than `bytes_max`: its ends name the member and the rule.
pub fn shortened(mut message: String, bytes_max: usize) -> String {
    const GAP: &str = " [...] ";
    if message.len() > bytes_max {
        let kept = bytes_max.saturating_sub(GAP.len()) / 2;
        let start = message.floor_char_boundary(kept);
        let end = message.ceil_char_boundary(message.len() - kept);
        message.replace_range(start..end, GAP);
        message.shrink_to_fit();
    }
    message
}

impl KmsError {
    /// An error with a text.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> KmsError {
        KmsError {
            code,
            message: Some(shortened(message.into(), MESSAGE_BYTES_MAX)),
            reason: None,
        }
    }

    /// An error that AWS sends without a text.
    pub fn bare(code: ErrorCode) -> KmsError {
        KmsError {
            code,
            message: None,
            reason: None,
        }
    }

    /// Adds the reason for the request log.
    pub(crate) fn because(self, kind: ReasonKind, text: impl Into<String>) -> KmsError {
        self.with_reason(Reason::new(kind, text))
    }

    /// Adds what the region found to the reason.
    pub(crate) fn with_detail(mut self, detail: ReasonDetail) -> KmsError {
        let from_code = || Reason::from_code(self.code.name(), self.message.as_deref());
        let reason = self.reason.take().map_or_else(from_code, |it| *it);
        self.with_reason(reason.with_detail(detail))
    }

    pub(crate) fn with_reason(mut self, reason: Reason) -> KmsError {
        self.reason = Some(Box::new(reason));
        self
    }

    /// A rule between fields of the request is broken.
    pub fn validation(message: impl Into<String>) -> KmsError {
        KmsError::new(ErrorCode::ValidationException, message)
    }

    /// The key or material state forbids it.
    pub fn invalid_state(message: impl Into<String>) -> KmsError {
        KmsError::new(ErrorCode::KMSInvalidStateException, message)
    }

    /// The kind of key or parameter forbids it.
    pub fn unsupported(message: impl Into<String>) -> KmsError {
        KmsError::new(ErrorCode::UnsupportedOperationException, message)
    }

    /// Nothing with that name is here.
    pub fn not_found(message: impl Into<String>) -> KmsError {
        KmsError::new(ErrorCode::NotFoundException, message)
    }

    /// An ARN that is none, or not of this region; `what` is the part that is wrong.
    pub fn invalid_arn(what: &str) -> KmsError {
        KmsError::not_found(format!("Invalid arn {what}"))
    }

    /// A well-formed identifier that names no key here.
    pub fn no_such_key(key: &KeyRef, region: &RegionName) -> KmsError {
        let why = format!(
            "The caller's account has no such key in {region}. Check the region and the account; \
             a multi-Region key exists only where it was replicated."
        );
        KmsError::not_found(format!("Key '{}' does not exist", key.arn(region)))
            .because(ReasonKind::NotFound, why)
            .with_detail(ReasonDetail::KeyNotFound(*key))
    }

    /// Material that is not the one this key expects, named by `id`.
    pub fn unexpected_material(id: impl fmt::Display) -> KmsError {
        KmsError::new(
            ErrorCode::IncorrectKeyMaterialException,
            format!("Imported key material does not have the expected identifier ({id})."),
        )
    }

    /// Another region had to be asked and did not answer; nothing was done.
    pub fn region_unreachable(region: &RegionName) -> KmsError {
        KmsError::new(
            ErrorCode::KMSInternalException,
            format!(
                "Region {region} could not be reached. Nothing was changed; retry the request."
            ),
        )
        .with_detail(ReasonDetail::RegionUnreachable(region.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_found_by_its_name() {
        for code in ErrorCode::ALL {
            assert_eq!(ErrorCode::from_name(code.name()), Some(*code));
        }
        assert_eq!(ErrorCode::from_name("NoSuchException"), None);
    }

    #[test]
    fn a_long_message_loses_its_middle() {
        let longest = "x".repeat(MESSAGE_BYTES_MAX);
        assert_eq!(KmsError::validation(&longest).message, Some(longest));
        for padding in ["", "x", "xx"] {
            let long = format!("Value '{padding}{}' is too long", "€".repeat(1_000_000));
            let message = KmsError::validation(long).message.unwrap();
            assert!(message.len() <= MESSAGE_BYTES_MAX);
            assert!(message.starts_with("Value '") && message.ends_with("€' is too long"));
            assert!(message.contains("€ [...] €"));
        }
    }
}
