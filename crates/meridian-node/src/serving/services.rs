//! The parts that serving a request needs. Once built, only this folder can reach them.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use meridian_crypto::{AttestationRoot, Vault};
use meridian_kms::{Caller, Change, CommitResult};
use meridian_serving::NotCommitted;

use crate::background::key_uses::KeyUses;
use crate::background::usage_flush::UsageFlush;
use crate::peers::links::Links;
use crate::recorder::Recorder;
use crate::serving::authorization::Authorization;
use crate::serving::blocking_pool::BlockingPool;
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
    pub recorder: Option<Arc<Recorder>>,
    /// Counts the writes that returned before every other region had them.
    pub answered_early: Arc<AtomicU64>,
}

impl Services {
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
