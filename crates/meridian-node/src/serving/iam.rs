//! Answers calls of IAM and STS. The leader of the region does it, so that a call sees every change
//! that was answered before.

use meridian_crypto::OsEntropy;
use meridian_kms::iam::{IamError, QueryContext, QueryPlan, QueryRequest};
use meridian_kms::{Caller, CommitResult, Region, RegionName};
use meridian_serving::{NotCommitted, Views as _, time_limits};
use tokio::time::Instant;

use crate::core::Core;
use crate::peers::forward;

/// Serves a call at the node that has got it.
///
/// # Errors
/// AWS's refusal, or ServiceUnavailable.
pub async fn serve(
    core: &Core,
    caller: &Caller,
    request: &QueryRequest,
) -> Result<String, IamError> {
    core.resumed().await;
    let deadline = Instant::now() + time_limits::LEADER;
    while let Some(leader) = core.leader(deadline).await {
        let answered = match leader == core.node_id {
            true => at_leader(core, caller, request).await,
            false => forward::query_to_leader(core, leader, caller, request).await,
        };
        if let Some(answer) = answered {
            return answer;
        }
        if Instant::now() >= deadline {
            break;
        }
        core.pause(deadline).await;
    }
    Err(IamError::unavailable("the region has no leader"))
}

/// The answer; nothing if this node does not lead after all, or somebody else has changed the
/// account meanwhile.
async fn at_leader(
    core: &Core,
    caller: &Caller,
    request: &QueryRequest,
) -> Option<Result<String, IamError>> {
    if !core.barrier().await {
        return None;
    }
    let (change, answer) = match plan(core, &core.view.newest(), caller, request) {
        Ok(QueryPlan::Reply(answer)) => return Some(Ok(answer)),
        Ok(QueryPlan::Commit(change, answer)) => (change, answer),
        Err(refused) => return Some(Err(refused)),
    };
    match core.propose(change).await {
        Ok((_, CommitResult::Done)) => {
            core.others_know(|region| region.behind_with_accounts().cloned().collect())
                .await;
            Some(Ok(answer))
        }
        Ok((_, CommitResult::Answered(_))) | Err(NotCommitted::NotLeader) => None,
        Err(NotCommitted::Unknown(why)) => Some(Err(IamError::new(500, "ServiceFailure", why))),
    }
}

fn plan(
    core: &Core,
    region: &Region,
    caller: &Caller,
    request: &QueryRequest,
) -> Result<QueryPlan, IamError> {
    let mut others: Vec<RegionName> = core.directory.names();
    others.retain(|name| *name != core.region);
    let heard = core.heard(region);
    let identity = core.identity(&heard, caller);
    region.plan_query(&mut QueryContext {
        caller,
        authority: core.authority(caller, identity.as_ref()),
        known: core.known(region),
        heard: core.known(&heard),
        request,
        vault: &core.vault,
        entropy: &mut OsEntropy,
        now: core.now(region),
        others: &others,
    })
}
