//! The OpenID Connect providers of a seed file, and their public keys.

use meridian_crypto::{JWT_ALGORITHMS, JwkFields, JwtKey};
use meridian_kms::identity::OidcProvider as IamProvider;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

/// An IAM OpenID Connect provider, such as an EKS cluster or GitHub Actions.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OidcProvider {
    /// The issuer, as in the `iss` claim of its tokens. It starts with `https://`.
    pub url: String,
    /// The accepted audiences. Default: `[sts.amazonaws.com]`.
    #[serde(default)]
    pub client_ids: Option<Vec<String>>,
    /// The issuer's public keys: a JSON Web Key Set, as an object or a JSON string. With enforced
    /// authorization, a token must be signed with one of them. They apply to this URL in every account.
    #[serde(default)]
    pub jwks: Option<Value>,
}

impl OidcProvider {
    /// The URL without its scheme.
    pub(crate) fn name(&self) -> Result<&str, String> {
        let url = &self.url;
        IamProvider::name_of(url).ok_or_else(|| {
            format!("{url:?} is not an issuer URL: use https://HOST or https://HOST/PATH")
        })
    }

    pub(crate) fn keys(&self) -> Result<Vec<JwtKey>, String> {
        let set = match &self.jwks {
            None => return Ok(Vec::new()),
            Some(Value::String(text)) => &serde_json::from_str(text).map_err(|why| {
                format!("`jwks` must be the key set itself, not a URL or a file name: {why}")
            })?,
            Some(set) => set,
        };
        let listed = set["keys"].as_array().ok_or("`jwks` needs a list `keys`")?;
        let mut keys = Vec::new();
        for (number, jwk) in (1..).zip(listed) {
            let invalid = |why: &str| format!("key {number} of `jwks`: {why}");
            // The parser's error could quote a private key that was pasted here.
            let jwk = JwkFields::deserialize(jwk)
                .map_err(|_| invalid("expected an object with `kty`, and strings as its values"))?;
            keys.extend(JwtKey::new(jwk).map_err(|why| invalid(&why.to_string()))?);
        }
        if keys.is_empty() {
            let algorithms = JWT_ALGORITHMS.join(", ");
            return Err(format!("`jwks` has no signing key for any of {algorithms}"));
        }
        Ok(keys)
    }
}
