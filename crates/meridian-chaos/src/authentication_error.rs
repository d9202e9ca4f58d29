//! The authentication errors that a fault can inject, as a request with bad credentials gets them.

use meridian_kms::iam::SIGNATURE_MISMATCH;

/// KMS sends each with status 400.
pub struct AuthenticationError {
    pub kms_code: &'static str,
    /// The code and the HTTP status at STS and IAM.
    pub query: (&'static str, u32),
    pub message: &'static str,
}

impl AuthenticationError {
    pub const EXPIRED_TOKEN: Self = Self {
        kms_code: "ExpiredTokenException",
        query: ("ExpiredToken", 403),
        message: "The security token included in the request is expired",
    };
    pub const MISSING_TOKEN: Self = Self {
        kms_code: "MissingAuthenticationTokenException",
        query: ("MissingAuthenticationToken", 403),
        message: "Missing Authentication Token",
    };
    pub const UNRECOGNIZED_CLIENT: Self = Self {
        kms_code: "UnrecognizedClientException",
        query: ("InvalidClientTokenId", 403),
        message: "The security token included in the request is invalid.",
    };

    pub(crate) const ALL: [Self; 5] = [
        Self::EXPIRED_TOKEN,
        Self::MISSING_TOKEN,
        Self::UNRECOGNIZED_CLIENT,
        Self {
            kms_code: "IncompleteSignatureException",
            query: ("IncompleteSignature", 400),
            message: "Authorization header requires 'Signature' parameter.",
        },
        Self {
            kms_code: "InvalidSignatureException",
            query: ("SignatureDoesNotMatch", 403),
            message: SIGNATURE_MISMATCH,
        },
    ];

    /// By its code at any service.
    pub fn find(code: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|it| it.kms_code == code || it.query.0 == code)
    }
}
