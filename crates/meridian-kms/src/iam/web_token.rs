//! Parses and validates a web identity token, which is a JSON Web Token (RFC 7519).

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use meridian_crypto::{JWT_ALGORITHMS, JwtKey};
use serde_json::Value;

use super::IamError;
use crate::reason::{Reason, ReasonKind};
use crate::time::Timestamp;

/// IAM accepts a token for this long after it has expired (IAM User Guide, "OIDC federation").
const CLOCK_SKEW_SECONDS: i64 = 300;

const NOT_A_JWT: &str = "The ID Token provided is not a valid JWT. (You may see this error if you sent an Access Token)";
// fidelity: assumed, AWS's message for a wrong signature is also that for an unsupported algorithm,
// a token before its `nbf`, and malformed session tags.
pub(super) const NOT_VALIDATED: &str = "The web identity token provided could not be validated. See the \
    AssumeRoleWithWebIdentity documentation for requirements.";
/// AWS's message has the two spaces.
const NO_KEY: &str = "Couldn't retrieve verification key from your identity provider,  please \
    reference AssumeRoleWithWebIdentity documentation for requirements";

pub(super) struct WebToken<'a> {
    header: Value,
    pub(super) claims: Value,
    /// The encoded header and claims.
    signed: &'a str,
    signature: &'a str,
}

/// AWS's `message` for the client, and the `cause` for the request log.
pub(super) fn invalid_token(message: impl Into<String>, cause: impl Into<String>) -> IamError {
    let reason = Reason::new(ReasonKind::Credentials, cause);
    IamError::new(400, "InvalidIdentityToken", message).with_reason(reason)
}

fn missing_claim(name: &str) -> IamError {
    invalid_token(
        format!("Missing a required claim: {name}"),
        format!("The token's claim {name} is missing, or has the wrong type."),
    )
}

fn decode(part: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(part.trim_end_matches('=')).ok()
}

/// The values of a claim that may be one value or a list.
pub(super) fn values(claim: &Value) -> Vec<String> {
    match claim {
        Value::String(text) => vec![text.clone()],
        Value::Number(_) | Value::Bool(_) => vec![claim.to_string()],
        Value::Array(items) => items.iter().flat_map(values).collect(),
        Value::Null | Value::Object(_) => Vec::new(),
    }
}

impl<'a> WebToken<'a> {
    pub(super) fn parse(text: &'a str) -> Result<WebToken<'a>, IamError> {
        let object = |part| {
            serde_json::from_slice(&decode(part)?)
                .ok()
                .filter(Value::is_object)
        };
        // SDKs send a token file with its line break.
        let token = text
            .trim()
            .rsplit_once('.')
            .and_then(|(signed, signature)| {
                let (header, claims) = signed.split_once('.')?;
                Some(WebToken {
                    header: object(header)?,
                    claims: object(claims)?,
                    signed,
                    signature,
                })
            });
        let cause = "The token is not HEADER.CLAIMS.SIGNATURE, with JSON objects in base64url.";
        token.ok_or_else(|| invalid_token(NOT_A_JWT, cause))
    }

    pub(super) fn required(&self, name: &str) -> Result<&str, IamError> {
        let text = self.claims[name].as_str().filter(|it| !it.is_empty());
        text.ok_or_else(|| missing_claim(name))
    }

    /// The issuer's URL without its scheme.
    pub(super) fn issuer(&self) -> Result<&str, IamError> {
        let url = self.required("iss")?;
        url.strip_prefix("https://").ok_or_else(|| {
            let cause = format!("The token's issuer {url:?} is not an HTTPS URL.");
            invalid_token("Issuer must start with https://", cause)
        })
    }

    /// The authorized party if there is one, or else the only audience.
    pub(super) fn audience(&self) -> Result<String, IamError> {
        match (
            &values(&self.claims["aud"])[..],
            self.claims["azp"].as_str(),
        ) {
            ([], _) => Err(missing_claim("aud")),
            (_, Some(party)) => Ok(party.to_owned()),
            ([only], None) => Ok(only.clone()),
            (all, None) => Err(invalid_token(
                "Token audience contains more than one audience while authorized party is not present",
                format!("The token has the audiences {all:?}, and no claim azp."),
            )),
        }
    }

    /// Advancing the region's clock does not move the issuer's, so a token may be dated by either.
    pub(super) fn check_time(&self, now: Timestamp, advanced_ms: i64) -> Result<(), IamError> {
        let seconds = |name: &str| self.claims[name].as_f64().map(|it| it as i64);
        let expires = seconds("exp").ok_or_else(|| missing_claim("exp"))?;
        let (earliest, latest) = ((now.0 - advanced_ms) / 1000, now.0 / 1000);
        if expires <= earliest - CLOCK_SKEW_SECONDS {
            let message = format!(
                "Token expired: current date/time {earliest} must be before the expiration \
                 date/time {expires}"
            );
            let age = earliest.saturating_sub(expires);
            let cause = format!("The web identity token expired {age} s ago.");
            let reason = Reason::new(ReasonKind::Credentials, cause);
            return Err(IamError::new(400, "ExpiredTokenException", message).with_reason(reason));
        }
        match seconds("nbf") {
            Some(start) if start > latest + CLOCK_SKEW_SECONDS => Err(invalid_token(
                NOT_VALIDATED,
                format!(
                    "The token's claim nbf is {} s in the future.",
                    start - latest
                ),
            )),
            _ => Ok(()),
        }
    }

    pub(super) fn algorithm(&self) -> Result<&str, IamError> {
        let algorithm = self.header["alg"].as_str().unwrap_or("none");
        let message = match algorithm {
            _ if JWT_ALGORITHMS.contains(&algorithm) => return Ok(algorithm),
            "none" => "We don't accept unsigned JWTs",
            _ => NOT_VALIDATED,
        };
        let accepted = JWT_ALGORITHMS.join(", ");
        let cause = format!("The token's algorithm is {algorithm:?}. STS accepts {accepted}.");
        Err(invalid_token(message, cause))
    }

    /// `keys` are those of its issuer.
    pub(super) fn verify_signature(&self, keys: &[JwtKey]) -> Result<(), IamError> {
        let (algorithm, issuer) = (self.algorithm()?, self.required("iss")?);
        let id = self.header["kid"].as_str();
        let is_named = |key: &&JwtKey| id.zip(key.id()).is_none_or(|(id, own)| id == own);
        let mut candidates = keys.iter().filter(is_named).peekable();
        if candidates.peek().is_none() {
            let id = id.map(|it| format!(" {it:?}")).unwrap_or_default();
            let cause = format!(
                "The seed file has no key{id} of {issuer}, and Meridian fetches none. Add it to \
                 the provider's `jwks`."
            );
            return Err(invalid_token(NO_KEY, cause));
        }
        let signature = decode(self.signature).unwrap_or_default();
        if candidates.any(|key| key.verifies(algorithm, self.signed.as_bytes(), &signature)) {
            return Ok(());
        }
        let cause = format!("No key of {issuer} in the seed file verifies the token's signature.");
        Err(invalid_token(NOT_VALIDATED, cause))
    }
}
