//! Finds a caller's identity, and decides whether its own policies apply.

use std::sync::Arc;

use meridian_crypto::Vault;
use meridian_iam::Identity;
use meridian_iam::signature::SigningSecret;
use meridian_kms::identity::{IssuerKeys, Known};
use meridian_kms::{Authority, Caller, Region};

use crate::config::access::{Access, Principals};
use crate::serving::caller_cache::CallerCache;

pub struct Authorization {
    principals: Arc<Principals>,
    cache: CallerCache,
    is_enforced: bool,
}

impl Authorization {
    pub fn new(access: &Access) -> Authorization {
        Authorization {
            principals: access.principals.clone(),
            cache: CallerCache::default(),
            is_enforced: access.is_enforced(),
        }
    }

    /// The principals that exist in this state of the region.
    pub fn known<'a>(&'a self, region: &'a Region) -> Known<'a> {
        self.principals.known(region)
    }

    /// The keys that verify web identity tokens, if authorization is enforced.
    pub fn issuer_keys(&self) -> Option<&IssuerKeys> {
        self.is_enforced.then_some(&self.principals.issuer_keys)
    }

    /// The secret of an access key that IAM or STS has issued.
    pub fn secret(&self, vault: &Vault, access_key_id: &str) -> Arc<SigningSecret> {
        self.cache.secret(vault, access_key_id)
    }

    /// A caller's own policies, if they apply.
    pub fn identity(&self, region: &Region, caller: &Caller) -> Option<Arc<Identity>> {
        let identity = || self.cache.identity(self.known(region), caller);
        self.applies_to(caller).then(identity).flatten()
    }

    /// The rules that decide what a caller with this identity may do.
    pub fn authority<'a>(
        &self,
        caller: &Caller,
        identity: Option<&'a Arc<Identity>>,
    ) -> Authority<'a> {
        match self.applies_to(caller) {
            true => Authority::Enforced(identity.map(AsRef::as_ref)),
            false => Authority::Open,
        }
    }

    fn applies_to(&self, caller: &Caller) -> bool {
        match &caller.issued {
            Some(issued) => !issued.is_administrator,
            None => self.is_enforced,
        }
    }
}
