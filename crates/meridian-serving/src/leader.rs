//! Finds the region's leader, and confirms it.

use meridian_kms::planted::{Bug, is_planted};

use crate::node::{Leader, Member};

/// Repeats an attempt with whoever leads until it has a result. An attempt without a result must
/// have had no effect. `None` if the time is up first.
pub(crate) async fn retry_with_leader<T, F: Future<Output = Option<T>>>(
    member: &impl Member,
    attempt: impl Fn(Leader) -> F,
) -> Option<T> {
    loop {
        let leader = member.leader().await?;
        if let Some(result) = attempt(leader).await {
            return Some(result);
        }
        if !member.look_again().await {
            return None;
        }
    }
}

/// Makes a node's view no older than any write that was answered before this call: the leadership
/// is confirmed and its log applied here. `false` if that takes too long.
pub async fn barrier(member: &impl Member) -> bool {
    if is_planted(Bug::LeadershipNotConfirmed) && member.leader().await == Some(Leader::Here) {
        return true;
    }
    match retry_with_leader(member, |_| member.read_index()).await {
        Some(index) => member.applied(index).await,
        None => false,
    }
}
