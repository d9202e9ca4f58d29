//! Serves IAM and STS requests. The region's leader serves reads too, so that every request sees
//! all earlier writes.

use meridian_kms::CommitResult;
use meridian_kms::iam::{IamError, QueryPlan};
use meridian_kms::planted::{Bug, is_planted};

use crate::leader::{barrier, retry_with_leader};
use crate::node::{IamNode, IamResult, Leader, NotCommitted};
use crate::other_regions::wait_for_accounts;

/// Serves an IAM or STS request at the node that has received it, from a client or a follower.
///
/// # Errors
/// AWS's error, ServiceUnavailable, or ServiceFailure if the outcome is unknown.
pub async fn serve_iam(node: &impl IamNode) -> IamResult {
    let attempt = |leader| async move {
        match leader {
            Leader::Here => at_leader(node).await,
            Leader::Elsewhere => node.hand_to_leader().await,
        }
    };
    let result = retry_with_leader(node.member(), attempt).await;
    result.unwrap_or_else(|| Err(IamError::unavailable("the region has no leader")))
}

/// `None` if nothing has happened: this node does not lead after all, or another request has changed
/// the account since the plan.
async fn at_leader(node: &impl IamNode) -> Option<IamResult> {
    if !is_planted(Bug::IamLeadershipNotConfirmed) && !barrier(node.member()).await {
        return None;
    }
    let (change, response) = match node.plan().await {
        Ok(QueryPlan::Reply(response)) => return Some(Ok(response)),
        Ok(QueryPlan::Commit(change, response)) => (change, response),
        Err(error) => return Some(Err(error)),
    };
    match node.propose(change).await {
        Ok((_, CommitResult::Done)) => {
            if !is_planted(Bug::IamRegionsNotAwaited) {
                wait_for_accounts(node.peers()).await;
            }
            Some(Ok(response))
        }
        Ok(_) if is_planted(Bug::IamConflictIgnored) => Some(Ok(response)),
        Ok((_, CommitResult::Answered(_))) | Err(NotCommitted::NotLeader) => None,
        Err(NotCommitted::Unknown(why)) => Some(Err(IamError::new(500, "ServiceFailure", why))),
    }
}
