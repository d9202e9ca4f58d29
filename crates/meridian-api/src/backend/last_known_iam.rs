//! `LastKnownIam`: the newest IAM state that a process has seen, even while its regions are down.

use std::sync::Arc;

use futures::future::BoxFuture;
use meridian_kms::AccountId;
use meridian_kms::iam::IssuedKey;
use meridian_kms::identity::Account;

/// No fault makes this state older, or changes the time at which its sessions expire.
pub trait LastKnownIam: Send + Sync + 'static {
    /// A bounded wait for a region to catch up after the start. `None` once one has.
    fn catching_up(&self) -> Option<BoxFuture<'static, ()>>;

    /// False while the process has neither stored data nor heard from a leader.
    fn is_known(&self) -> bool;

    /// An account, if IAM has changed it.
    fn account(&self, id: AccountId) -> Option<Arc<Account>>;

    /// Looks up an access key that this cluster's IAM or STS issued.
    fn holder(&self, access_key_id: &str, token: Option<&str>) -> Option<IssuedKey>;
}
