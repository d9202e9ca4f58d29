//! Public JSON Web Keys (RFC 7517), which verify the signatures of JSON Web Tokens (RFC 7518).

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED, ECDSA_P384_SHA384_FIXED, ECDSA_P521_SHA512_FIXED, ParsedPublicKey,
    RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512,
    RsaPublicKeyComponents,
};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::IgnoredAny;

/// The signature algorithms that STS accepts.
pub const JWT_ALGORITHMS: [&str; 6] = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512"];

/// A key as an issuer publishes it.
#[derive(Deserialize)]
pub struct JwkFields {
    kty: String,
    kid: Option<String>,
    alg: Option<String>,
    #[serde(rename = "use")]
    usage: Option<String>,
    n: Option<String>,
    e: Option<String>,
    crv: Option<String>,
    x: Option<String>,
    y: Option<String>,
    d: Option<IgnoredAny>,
}

#[derive(Debug, thiserror::Error)]
pub enum JwkError {
    #[error("it is a private key; list only the public key")]
    Private,
    #[error("`{0}` is missing, or is not base64url")]
    Field(&'static str),
    #[error("an RSA key must have 2048 to 8192 bits")]
    RsaSize,
    #[error("`x` and `y` are not a point on the curve")]
    Point,
}

/// A public key that verifies tokens.
pub struct JwtKey {
    id: Option<String>,
    /// The only algorithm that it may be used with.
    algorithm: Option<String>,
    public: PublicKey,
}

enum PublicKey {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Ec(ParsedPublicKey),
}

impl JwtKey {
    /// `None` for a key that is for encryption or for another algorithm. Key sets often have some.
    ///
    /// # Errors
    /// The key is private or malformed.
    pub fn new(jwk: JwkFields) -> Result<Option<JwtKey>, JwkError> {
        if jwk.d.is_some() {
            return Err(JwkError::Private);
        }
        let is_supported = jwk
            .alg
            .as_deref()
            .is_none_or(|it| JWT_ALGORITHMS.contains(&it));
        if !is_supported || jwk.usage.as_deref().is_some_and(|it| it != "sig") {
            return Ok(None);
        }
        let (algorithm, curve) = match (jwk.kty.as_str(), jwk.crv.as_deref()) {
            ("RSA", _) => return JwtKey::rsa(jwk).map(Some),
            ("EC", Some("P-256")) => ("ES256", &ECDSA_P256_SHA256_FIXED),
            ("EC", Some("P-384")) => ("ES384", &ECDSA_P384_SHA384_FIXED),
            ("EC", Some("P-521")) => ("ES512", &ECDSA_P521_SHA512_FIXED),
            _ => return Ok(None),
        };
        let uncompressed = [vec![4], decode("x", jwk.x)?, decode("y", jwk.y)?].concat();
        let point = ParsedPublicKey::new(curve, uncompressed).map_err(|_| JwkError::Point)?;
        Ok(Some(JwtKey {
            id: jwk.kid,
            algorithm: Some(algorithm.to_owned()),
            public: PublicKey::Ec(point),
        }))
    }

    fn rsa(jwk: JwkFields) -> Result<JwtKey, JwkError> {
        // Some issuers write a leading zero, which the library rejects.
        let [n, e] = [decode("n", jwk.n)?, decode("e", jwk.e)?].map(|it| {
            it.into_iter()
                .skip_while(|byte| *byte == 0)
                .collect::<Vec<u8>>()
        });
        if !(2048..=8192).contains(&(n.len() * 8)) {
            return Err(JwkError::RsaSize);
        }
        Ok(JwtKey {
            id: jwk.kid,
            algorithm: jwk.alg,
            public: PublicKey::Rsa(RsaPublicKeyComponents { n, e }),
        })
    }

    /// Its `kid`.
    pub fn id(&self) -> Option<&str> {
        self.id.as_deref()
    }

    pub fn verifies(&self, algorithm: &str, message: &[u8], signature: &[u8]) -> bool {
        if self.algorithm.as_ref().is_some_and(|it| it != algorithm) {
            return false;
        }
        let (key, parameters) = match (&self.public, algorithm) {
            (PublicKey::Ec(key), _) => return key.verify_sig(message, signature).is_ok(),
            (PublicKey::Rsa(key), "RS256") => (key, &RSA_PKCS1_2048_8192_SHA256),
            (PublicKey::Rsa(key), "RS384") => (key, &RSA_PKCS1_2048_8192_SHA384),
            (PublicKey::Rsa(key), "RS512") => (key, &RSA_PKCS1_2048_8192_SHA512),
            (PublicKey::Rsa(_), _) => return false,
        };
        key.verify(parameters, message, signature).is_ok()
    }
}

fn decode(name: &'static str, text: Option<String>) -> Result<Vec<u8>, JwkError> {
    let bytes = text.and_then(|it| URL_SAFE_NO_PAD.decode(it.trim_end_matches('=')).ok());
    bytes
        .filter(|it| !it.is_empty())
        .ok_or(JwkError::Field(name))
}
