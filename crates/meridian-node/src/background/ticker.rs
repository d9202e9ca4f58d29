//! The leader sleeps until something falls due in the region, and then proposes it.

use std::sync::Arc;
use std::time::Duration;

use meridian_chaos::{FactSummary, Faults, key_names};
use meridian_crypto::{OsEntropy, Vault};
use meridian_kms::{Change, KeyRef, Region, RegionName};

use crate::background::leadership::while_leading;
use crate::state::raft_node::RaftNode;
use crate::time::timers::TimerKind;

/// The machine's clock may be set while the task sleeps: it looks again after
/// this time.
const SLEEP_MAX: Duration = Duration::from_secs(1);

/// Pause when a proposal failed while this node still leads, and while a fault holds back all that
/// is due.
const RETRY: Duration = Duration::from_millis(100);

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>, vault: Arc<Vault>) {
    while_leading(node.group.leader_watch(), || tick(&node, &vault)).await;
}

async fn tick(node: &RaftNode, vault: &Vault) {
    let (mut views, clock) = (node.view.follow(), &node.faults.clock);
    let retry = || clock.sleep(RETRY, TimerKind::Retry);
    loop {
        let region = views.borrow_and_update().clone();
        if let Some(peer) = removed_peer(node, &region) {
            match node.propose(Change::PeerRemoved(peer.clone())).await {
                Ok(_) => tracing::warn!(
                    region = %node.region,
                    %peer,
                    "this restored region does not wait for a region that is no longer configured"
                ),
                Err(_) => retry().await,
            }
            continue;
        }
        let (start, condition) = (
            clock.elapsed(),
            node.faults.condition(node.region.as_str(), node.id),
        );
        match sleep_needed(node, &region) {
            None => {
                if views.changed().await.is_err() {
                    return;
                }
            }
            Some(Duration::ZERO) => {
                let now = node.now(&region);
                let changes = region.plan_due(
                    now,
                    |key| is_held_back(node, &region, key),
                    vault,
                    &mut OsEntropy,
                );
                if changes.is_empty() {
                    retry().await;
                }
                for change in changes {
                    if let Err(error) = node.propose(change).await {
                        tracing::debug!(?error, "tick not committed");
                        retry().await;
                        break;
                    }
                }
            }
            Some(sleep) => {
                let due = (!condition.clock_frozen).then_some(start + sleep);
                let changes_node = |set: &Faults, now| {
                    set.condition(node.region.as_str(), node.id, now) != condition
                };
                tokio::select! {
                    changed = views.changed() => if changed.is_err() { return },
                    () = clock.sleep_until(due, TimerKind::Deadline) => {}
                    () = node.faults.until(changes_node) => {}
                    // real time: watches the machine's clock.
                    () = tokio::time::sleep(SLEEP_MAX) => {}
                }
            }
        }
    }
}

/// A region that this one waits for after a restore, although the cluster does not have it any more.
fn removed_peer<'a>(node: &RaftNode, region: &'a Region) -> Option<&'a RegionName> {
    region
        .awaited()
        .find(|it| !node.directory.names().contains(it))
}

/// Whether a fault stretches the rotation of a key.
fn is_held_back(node: &RaftNode, region: &Region, key: &KeyRef) -> bool {
    let here = node.region.as_str();
    let preparation = FactSummary::of_own_preparation(key_names(region, key));
    node.faults.withholds((here, here), &preparation)
}

/// Time until something falls due. `None` if nothing ever does.
fn sleep_needed(node: &RaftNode, region: &Region) -> Option<Duration> {
    let left_ms = region.next_deadline()?.0.saturating_sub(node.now(region).0);
    Some(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0)))
}
