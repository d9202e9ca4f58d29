//! The newest IAM state among the regions of a process, whether or not their nodes run.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use meridian_api::LastKnownIam;
use meridian_crypto::{OsEntropy, Vault};
use meridian_iam::Identity;
use meridian_iam::signature::SigningSecret;
use meridian_kms::iam::{IssuedKey, RoleSessionError, create_role_session, find_holder};
use meridian_kms::identity::{Account, Known, account_of};
use meridian_kms::{AccountId, Caller, Region, Timestamp};
use meridian_proto::v1::RoleSession;
use tonic::Status;

use crate::config::access::Principals;
use crate::routing::generation::CurrentGeneration;
use crate::time::emulated_clock::EmulatedClock;

/// How long a request waits for the first election. After that, the stored state decides.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

const ARN_BYTES_MAX: usize = 2048;

pub struct IamState {
    pub clock: EmulatedClock,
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

    /// Creates a session of the role with this name or ARN. With `owns_cluster`, it has all cluster
    /// permissions.
    pub async fn create_role_session(
        &self,
        role: &str,
        owns_cluster: bool,
    ) -> Result<RoleSession, Status> {
        if !(1..=ARN_BYTES_MAX).contains(&role.len()) {
            return Err(Status::invalid_argument(
                "expected the name or the ARN of a role",
            ));
        }
        if let Some(caught_up) = self.catching_up() {
            caught_up.await;
        }
        let mut regions = Vec::new();
        self.generation
            .states()
            .for_each_last_known(|it| regions.push(it.clone()));
        let first = regions.first().filter(|_| self.is_known());
        let first = first.ok_or_else(|| Status::unavailable("no region has a leader yet"))?;
        let ids = regions.iter().flat_map(|it| it.accounts().keys());
        let known = Known {
            accounts: &ids
                .filter_map(|id| Some((*id, self.account(*id)?)))
                .collect(),
            ..self.principals.known(first)
        };
        let now = Timestamp(self.clock.now_ms()).plus_ms(first.clock_offset_ms());
        let created = create_role_session(
            known,
            (&self.vault, &mut OsEntropy),
            role,
            now,
            owns_cluster,
        );
        created.map_err(|error| match error {
            RoleSessionError::Ambiguous(..) => Status::invalid_argument(error.to_string()),
            RoleSessionError::NoRoles(_) | RoleSessionError::NotFound(..) => {
                Status::not_found(error.to_string())
            }
        })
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
        let now = Timestamp(self.clock.client_now_ms()).plus_ms(region.clock_offset_ms());
        let known = self.principals.known(&region);
        Some(IssuedKey {
            holder: find_holder(known, &self.vault, (id, token), region.session_time(now))?,
            secret: Arc::new(SigningSecret::new(self.vault.secret_access_key(id))),
        })
    }
}
