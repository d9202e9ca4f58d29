//! The parts that serving a request needs. Once built, only this folder can reach them.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use meridian_api::CallError;
use meridian_chaos::{CallEffects, IncomingCall, Service, call_key_names};
use meridian_crypto::{AttestationRoot, Vault};
use meridian_kms::{Caller, Change, CommitResult, Region, Request};
use meridian_serving::NotCommitted;

use crate::background::key_uses::KeyUses;
use crate::background::usage_flush::UsageFlush;
use crate::faults::injection::Injection;
use crate::peers::links::Links;
use crate::recorder::Recorder;
use crate::serving::authorization::Authorization;
use crate::serving::blocking_pool::BlockingPool;
use crate::serving::key_changes::KeyChanges;
use crate::serving::reset::ResetSignal;
use crate::serving::wrapping_keys::WrappingKeys;
use crate::serving::xks_proxies::XksProxies;
use crate::state::raft_node::RaftNode;

pub struct Services {
    pub node: Arc<RaftNode>,
    pub vault: Arc<Vault>,
    pub authorization: Authorization,
    /// Sends preflight requests to other regions.
    pub links: Arc<dyn Links>,
    /// Uses of keys that the region has not committed yet.
    pub uses: Arc<KeyUses>,
    pub usage_flush: UsageFlush,
    pub xks_proxies: XksProxies,
    pub blocking_pool: BlockingPool,
    /// The root certificate to trust in attestation documents.
    pub attestation_root: Option<AttestationRoot>,
    pub wrapping_keys: Arc<WrappingKeys>,
    pub key_changes: KeyChanges,
    pub reset: ResetSignal,
    pub recorder: Option<Arc<Recorder>>,
    /// Counts the writes that returned before every other region had them.
    pub answered_early: Arc<AtomicU64>,
}

impl Services {
    /// The error for every request, if this node was removed from its region or has the wrong key.
    pub(super) fn refusal(&self) -> Option<CallError> {
        let problem = self.node.directory.own_problem.get()?;
        Some(CallError::Unavailable {
            definite: true,
            message: problem.message,
        })
    }

    /// The region as a reset found it.
    pub(super) fn state_before_reset(&self) -> Option<Arc<Region>> {
        let state = self.reset.last_state(&self.node.region)?;
        Some(self.node.view.at_this_time(state))
    }

    /// What faults do to a call. `None` if there are none. Only a KMS request names keys.
    pub(super) fn call_effects(
        &self,
        operation: (Service, &str),
        caller: &Caller,
        request: Option<&Request>,
        injection: &Injection,
    ) -> Option<CallEffects> {
        let faults = &self.node.faults;
        if faults.is_calm() && injection.is_none() {
            return None;
        }
        Some(self.with_call(operation, caller, request, |call| {
            faults.call_effects(call, &injection.faults)
        }))
    }

    /// Passes a request to `decide` in the form that faults select by.
    pub(super) fn with_call<T>(
        &self,
        (service, operation): (Service, &str),
        caller: &Caller,
        request: Option<&Request>,
        decide: impl FnOnce(&IncomingCall<'_>) -> T,
    ) -> T {
        let faults = &self.node.faults;
        let by_key = faults.current().filters_calls_by_key(faults.clock.now_ms());
        let names = |it| call_key_names(&self.node.view.applied(), caller, it);
        let call = IncomingCall {
            region: self.node.region.as_str(),
            service,
            operation,
            key_names: &request.filter(|_| by_key).map(names).unwrap_or_default(),
            account: &caller.account.to_string(),
        };
        decide(&call)
    }

    /// Proposes a client's change, and records which request the entry belongs to.
    pub(super) async fn propose_for(
        &self,
        caller: &Caller,
        change: Change,
    ) -> Result<(u64, CommitResult), NotCommitted> {
        let entry = self.node.entry(change);
        let Some(recorder) = &self.recorder else {
            return self.node.propose_entry(entry).await;
        };
        recorder.proposes(caller, &entry);
        let result = self.node.propose_entry(entry.clone()).await;
        if matches!(result, Err(NotCommitted::NotLeader)) {
            recorder.withdraws(caller, &entry);
        }
        result
    }
}
