//! When a request waits for other regions, and for how long.

use std::collections::BTreeSet;
use std::time::Duration;

use meridian_kms::planted::{Bug, is_planted};
use meridian_kms::{KeyRef, PreflightAnswer, PreflightQuestion, Region, RegionName, Request};

use crate::node::{KmsNode, Link, Peers};
use crate::race::race;
use crate::time_limits;

/// Asks another region before a write that involves it. `None` if it does not answer in time.
pub(crate) async fn preflight(
    node: &impl KmsNode,
    question: &PreflightQuestion,
) -> Option<PreflightAnswer> {
    let peers = node.peers();
    // ReplicateKey goes on without an answer, so it does not wait long for one.
    let is_optional = matches!(node.request(), Request::ReplicateKey(_));
    if is_optional
        && peers.link(&question.region).await == Link::Cut
        && !is_planted(Bug::ReplicateKeyIgnoresCut)
    {
        return None;
    }
    let limit = match is_optional && !is_planted(Bug::ReplicateKeyWaitsLong) {
        true => time_limits::OTHERS,
        false => time_limits::QUESTION,
    };
    race(node.ask_region(question), after(peers, limit, None)).await
}

/// Waits until other regions have confirmed the changes to the keys that the request names.
pub(crate) async fn wait_for_keys(node: &impl KmsNode) {
    let state = node.peers().state().await;
    let names = node.request().named_keys();
    let keys: Vec<KeyRef> = names
        .filter_map(|name| state.meant(node.caller(), name))
        .collect();
    let behind = |region: &Region| -> BTreeSet<RegionName> {
        let behind = keys.iter().flat_map(|key| region.behind_with(key));
        behind.cloned().collect()
    };
    // Most writes concern no other region, and end here without a timer.
    if !behind(&state).is_empty() {
        drop(state);
        wait_for_confirmations(node.peers(), &behind).await;
    }
}

/// Waits until other regions have confirmed the changes to IAM.
pub(crate) async fn wait_for_accounts(peers: &impl Peers) {
    let behind = |region: &Region| region.behind_with_accounts().cloned().collect();
    wait_for_confirmations(peers, &behind).await;
}

/// The regions that, in this state, have not confirmed a change.
type Behind<'a> = &'a (dyn Fn(&Region) -> BTreeSet<RegionName> + Sync);

/// Hides replication lag from tests without faults. It cannot fail the write: it gives up at the
/// time limit, or when none of the regions has a leader.
async fn wait_for_confirmations(peers: &impl Peers, behind: Behind<'_>) {
    let confirmed = async {
        let mut state = peers.state().await;
        let at_first = awaited(peers, behind, &state).await.len();
        let mut left = at_first;
        while left > 0 && !(left < at_first && is_planted(Bug::OnlyOneRegionAwaited)) {
            let Some(next) = peers.state_after(&state).await else {
                break;
            };
            state = next;
            left = awaited(peers, behind, &state).await.len();
        }
        true
    };
    let leaderless = async {
        loop {
            peers.sleep(time_limits::LEADER_CHECK).await;
            let state = peers.state().await;
            let regions = awaited(peers, behind, &state).await;
            if !peers.any_has_leader(&regions).await {
                return false;
            }
        }
    };
    let limit = match is_planted(Bug::RegionsAwaitedWithoutLimit) {
        true => Duration::from_secs(3_600),
        false => time_limits::OTHERS,
    };
    if !race(confirmed, race(leaderless, after(peers, limit, false))).await {
        peers.count_early_answer();
    }
}

/// The regions that are behind, except those that a fault affects: whoever injects a fault wants to
/// see the lag.
async fn awaited(peers: &impl Peers, behind: Behind<'_>, state: &Region) -> BTreeSet<RegionName> {
    let mut awaited = BTreeSet::new();
    for peer in behind(state) {
        if peer != *state.name()
            && (peers.link(&peer).await == Link::Clear || is_planted(Bug::HinderedRegionAwaited))
        {
            awaited.insert(peer);
        }
    }
    awaited
}

async fn after<T>(peers: &impl Peers, duration: Duration, result: T) -> T {
    peers.sleep(duration).await;
    result
}
