//! OpenID Connect providers: the issuers whose tokens an account accepts.

use std::collections::BTreeMap;

use meridian_crypto::JwtKey;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

const URL_LENGTH_MAX: usize = 255;

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OidcProvider {
    pub arn: String,
    /// The audiences that it accepts.
    pub client_ids: Vec<String>,
    /// Only stored, because no issuer is contacted.
    pub thumbprints: Vec<String>,
    pub created: Timestamp,
    pub tags: BTreeMap<String, String>,
}

impl OidcProvider {
    /// The URL without its scheme, as in ARNs and condition keys. `None` if it cannot be an issuer's.
    pub fn name_of(url: &str) -> Option<&str> {
        let name = url.strip_prefix("https://")?;
        let is_allowed = |it: char| it.is_ascii_graphic() && !"?#".contains(it);
        let is_valid = url.len() <= URL_LENGTH_MAX
            && name.starts_with(|it: char| it.is_ascii_alphanumeric())
            && name.chars().all(is_allowed);
        is_valid.then_some(name)
    }
}

/// The public keys of the seed file. They belong to an issuer, whichever account has a provider for it.
#[derive(Default)]
pub struct IssuerKeys(BTreeMap<String, Vec<JwtKey>>);

impl IssuerKeys {
    pub fn add(&mut self, provider_name: &str, keys: Vec<JwtKey>) {
        let issuer = provider_name.trim_end_matches('/').to_owned();
        self.0.entry(issuer).or_default().extend(keys);
    }

    pub(crate) fn of(&self, provider_name: &str) -> &[JwtKey] {
        let keys = self.0.get(provider_name.trim_end_matches('/'));
        keys.map_or(&[], Vec::as_slice)
    }
}
