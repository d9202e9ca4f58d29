//! Answers calls of IAM and STS. The leader of the region does it, so that a call sees every change
//! that was answered before.

use meridian_crypto::OsEntropy;
use meridian_kms::iam::{IamError, QueryContext, QueryPlan, QueryRequest};
use meridian_kms::{Caller, CommitResult, Region, RegionName};
use meridian_serving::{NotCommitted, Views as _, time_limits};
use tokio::time::Instant;

use crate::serving::forward;
use crate::serving::services::Services;

/// Serves a call at the node that has got it.
///
/// # Errors
/// AWS's refusal, or ServiceUnavailable.
pub async fn serve(
    services: &Services,
    caller: &Caller,
    request: &QueryRequest,
) -> Result<String, IamError> {
    services.node.resumed().await;
    let deadline = Instant::now() + time_limits::LEADER;
    while let Some(leader) = services.node.leader(deadline).await {
        let answered = match leader == services.node.id {
            true => at_leader(services, caller, request).await,
            false => forward::query_to_leader(&services.node, leader, caller, request).await,
        };
        if let Some(answer) = answered {
            return answer;
        }
        if Instant::now() >= deadline {
            break;
        }
        services.node.pause(deadline).await;
    }
    Err(IamError::unavailable("the region has no leader"))
}

/// The answer; nothing if this node does not lead after all, or somebody else has changed the
/// account meanwhile.
async fn at_leader(
    services: &Services,
    caller: &Caller,
    request: &QueryRequest,
) -> Option<Result<String, IamError>> {
    if !services.node.barrier().await {
        return None;
    }
    let (change, answer) = match plan(services, &services.node.view.newest(), caller, request) {
        Ok(QueryPlan::Reply(answer)) => return Some(Ok(answer)),
        Ok(QueryPlan::Commit(change, answer)) => (change, answer),
        Err(refused) => return Some(Err(refused)),
    };
    match services.node.propose(change).await {
        Ok((_, CommitResult::Done)) => {
            services
                .others_know(|region| region.behind_with_accounts().cloned().collect())
                .await;
            Some(Ok(answer))
        }
        Ok((_, CommitResult::Answered(_))) | Err(NotCommitted::NotLeader) => None,
        Err(NotCommitted::Unknown(why)) => Some(Err(IamError::new(500, "ServiceFailure", why))),
    }
}

fn plan(
    services: &Services,
    region: &Region,
    caller: &Caller,
    request: &QueryRequest,
) -> Result<QueryPlan, IamError> {
    let mut others: Vec<RegionName> = services.node.directory.names();
    others.retain(|name| *name != services.node.region);
    let heard = services.node.heard(region);
    let identity = services.authorization.identity(&heard, caller);
    region.plan_query(&mut QueryContext {
        caller,
        authority: services.authorization.authority(caller, identity.as_ref()),
        known: services.authorization.known(region),
        heard: services.authorization.known(&heard),
        request,
        vault: &services.vault,
        entropy: &mut OsEntropy,
        now: services.node.now(region),
        others: &others,
    })
}
