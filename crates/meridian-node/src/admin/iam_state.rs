//! The newest IAM state among the regions of a process, whether or not their nodes run.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use meridian_api::{LastKnownIam, machine_now_ms};
use meridian_crypto::Vault;
use meridian_iam::Identity;
use meridian_iam::signature::SigningSecret;
use meridian_kms::iam::{IssuedKey, find_holder};
use meridian_kms::identity::{Account, account_of};
use meridian_kms::{AccountId, Caller, Region, Timestamp};

use crate::config::access::Principals;
use crate::routing::generation::CurrentGeneration;

/// How long a request waits for the first election. After that, the stored state decides.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

pub struct IamState {
    pub generation: CurrentGeneration,
    pub principals: Arc<Principals>,
    /// Of any region: access keys and sessions depend only on the cluster secret.
    pub vault: Vault,
}

impl IamState {
    /// A caller's own policies.
    pub fn identity(&self, caller: &Caller) -> Option<Arc<Identity>> {
        let region = self.newest_for(caller.account)?;
        let known = self.principals.known(&region);
        known.identity(caller.account, &caller.principal, caller.issued.as_deref())
    }

    /// The state with the newest version of an account.
    fn newest_for(&self, id: AccountId) -> Option<Arc<Region>> {
        let version = |region: &Region| region.accounts().get(&id).map(|it| it.version);
        let mut newest: Option<Arc<Region>> = None;
        self.generation.states().for_each_last_known(|region| {
            if newest
                .as_ref()
                .is_none_or(|it| version(it) < version(region))
            {
                newest = Some(region.clone());
            }
        });
        newest
    }
}

impl LastKnownIam for IamState {
    fn catching_up(&self) -> Option<BoxFuture<'static, ()>> {
        let states = self.generation.states();
        if states.has_any_caught_up() {
            return None;
        }
        Some(Box::pin(async move {
            let _ = states.consistent(CATCH_UP_TIMEOUT).await;
        }))
    }

    fn is_known(&self) -> bool {
        self.generation.states().is_known()
    }

    fn account(&self, id: AccountId) -> Option<Arc<Account>> {
        self.newest_for(id)?.accounts().get(&id).cloned()
    }

    fn holder(&self, id: &str, token: Option<&str>) -> Option<IssuedKey> {
        let region = self.newest_for(account_of(id)?)?;
        let now = Timestamp(machine_now_ms()).plus_ms(region.clock_offset_ms());
        let known = self.principals.known(&region);
        Some(IssuedKey {
            holder: find_holder(known, &self.vault, (id, token), now)?,
            secret: Arc::new(SigningSecret::new(self.vault.secret_access_key(id))),
        })
    }
}
