//! Implements for a real node what `meridian-serving` needs to serve an IAM or STS request.

use meridian_crypto::OsEntropy;
use meridian_kms::iam::{IamError, QueryContext, QueryPlan, QueryRequest};
use meridian_kms::{Caller, Change, CommitResult, RegionName};
use meridian_serving::{IamNode, IamResult, Member, NotCommitted, Peers, Views as _, serve_iam};

use crate::serving::forward;
use crate::serving::reset::INTERRUPTED;
use crate::serving::services::Services;
use crate::state::raft_node::LeaderLookup;

/// Serves a request at the node that has received it.
///
/// # Errors
/// As [`serve_iam`].
pub async fn serve(services: &Services, caller: &Caller, request: &QueryRequest) -> IamResult {
    services.node.resumed().await;
    let call = IamCall {
        services,
        caller,
        request,
        lookup: LeaderLookup::new(&services.node),
    };
    if let Some(result) = services.reset.unless_reset(serve_iam(&call)).await {
        return result;
    }
    // The call now plans with the state before the reset.
    match (services.state_before_reset(), call.plan().await) {
        (Some(_), Ok(QueryPlan::Reply(response))) => Ok(response),
        (Some(_), Err(error)) => Err(error),
        (None, _) | (_, Ok(QueryPlan::Commit(..))) => Err(IamError::unavailable(INTERRUPTED)),
    }
}

struct IamCall<'a> {
    services: &'a Services,
    caller: &'a Caller,
    request: &'a QueryRequest,
    lookup: LeaderLookup<'a>,
}

impl IamNode for IamCall<'_> {
    fn member(&self) -> &impl Member {
        &self.lookup
    }

    fn peers(&self) -> &impl Peers {
        self.services
    }

    async fn plan(&self) -> Result<QueryPlan, IamError> {
        let (node, authorization) = (&self.services.node, &self.services.authorization);
        let region = self
            .services
            .state_before_reset()
            .unwrap_or_else(|| node.view.newest());
        let mut others: Vec<RegionName> = node.directory.names();
        others.retain(|name| *name != node.region);
        let heard = node.heard(&region);
        let identity = authorization.identity(&heard, self.caller);
        region.plan_query(&mut QueryContext {
            caller: self.caller,
            authority: authorization.authority(self.caller, identity.as_ref()),
            known: authorization.known(&region),
            heard: authorization.known(&heard),
            request: self.request,
            vault: &self.services.vault,
            entropy: &mut OsEntropy,
            now: node.now(&region),
            others: &others,
        })
    }

    async fn propose(&self, change: Change) -> Result<(u64, CommitResult), NotCommitted> {
        self.services.node.propose(change).await
    }

    async fn hand_to_leader(&self) -> Option<IamResult> {
        let node = &self.services.node;
        let (leader, _) = node.known_leader().filter(|(it, _)| *it != node.id)?;
        forward::query_to_leader(node, leader, self.caller, self.request).await
    }
}
