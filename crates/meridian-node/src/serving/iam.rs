//! Implements for a real node what `meridian-serving` needs to serve an IAM or STS request.

use std::borrow::Cow;
use std::sync::Arc;

use meridian_api::{CallError, OutcomeSlot, http_status};
use meridian_chaos::explain::RequestEnd;
use meridian_chaos::{AuthenticationError, Service};
use meridian_crypto::OsEntropy;
use meridian_kms::iam::{GET_CALLER_IDENTITY, IamError, QueryContext, QueryPlan, QueryRequest};
use meridian_kms::{Caller, Change, CommitResult, Reason, Region, RegionName};
use meridian_serving::{IamNode, IamResult, Member, NotCommitted, Peers, Views as _, serve_iam};

use crate::faults::injection::Injection;
use crate::serving::forward;
use crate::serving::reset::INTERRUPTED;
use crate::serving::services::Services;
use crate::serving::tracker::{Recording, RequestTracker};
use crate::state::raft_node::LeaderLookup;

/// Serves a client's request, with the faults on it.
///
/// # Errors
/// As [`serve_iam`], or the error of a fault.
pub async fn receive(
    services: &Arc<Services>,
    caller: &Caller,
    request: &QueryRequest,
    injection: &Injection,
    outcome: OutcomeSlot,
) -> IamResult {
    let service = if request.is_for_sts() {
        Service::Sts
    } else {
        Service::Iam
    };
    let operation = request.action();
    let effects = services.call_effects((service, operation), caller, None, injection);
    let mut tracker = RequestTracker::new(
        services,
        operation,
        effects,
        Recording::other(caller),
        outcome,
    );
    let mut request = Cow::Borrowed(request);
    if tracker.shortens_page() {
        request.to_mut().shorten_page();
    }
    tracker.set_stale_read(injection.stale.as_ref().map(|it| it.cause()));
    let work = async {
        if let Some(older) = &injection.stale
            && let QueryPlan::Reply(response) =
                plan_stale(services, caller, &request, &older.state)?
        {
            return Ok(response);
        }
        match (service, operation) {
            // The port responds to it, unless a fault does.
            (Service::Sts, GET_CALLER_IDENTITY) => Ok(String::new()),
            _ => serve(services, caller, &request).await,
        }
    };
    let result = tracker
        .run(Box::pin(work))
        .await
        .unwrap_or_else(|it| Err(injected_error(&it)));
    match &result {
        Ok(_) => tracker.finish(RequestEnd::Succeeded, None),
        Err(error) => tracker.finish(request_end(error), Some(&error.code)),
    }
    result
}

fn injected_error(error: &CallError) -> IamError {
    let message = error.message().unwrap_or_default();
    match error {
        CallError::Timeout { .. } => IamError::new(500, "ServiceFailure", message),
        _ => IamError::new(http_status(error).as_u16(), error.code(), message),
    }
}

fn request_end(error: &IamError) -> RequestEnd<'_> {
    let (code, message) = (error.code.as_str(), error.message.clone());
    if error.status >= 500 {
        return RequestEnd::Unavailable { message };
    }
    let reason = error.reason.as_deref().cloned();
    let reason = reason.unwrap_or_else(|| Reason::from_code(code, Some(&message)));
    RequestEnd::Rejected { code, reason }
}

/// Serves a request at the node that has received it.
///
/// # Errors
/// As [`serve_iam`].
pub async fn serve(services: &Services, caller: &Caller, request: &QueryRequest) -> IamResult {
    if let Some(problem) = services.node.directory.own_problem.get() {
        return Err(IamError::unavailable(problem.message));
    }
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

/// Plans a request that is authenticated and authorized by an older state. This has no side effects.
pub(super) fn plan_stale(
    services: &Services,
    caller: &Caller,
    request: &QueryRequest,
    older: &Region,
) -> Result<QueryPlan, IamError> {
    if !older.knows_access_key(caller) {
        let error = AuthenticationError::UNRECOGNIZED_CLIENT;
        return Err(IamError::new(403, error.query.0, error.message));
    }
    if request.action() == GET_CALLER_IDENTITY {
        return Ok(QueryPlan::Reply(String::new()));
    }
    plan(
        services,
        caller,
        request,
        (&services.node.view.newest(), older),
    )
}

/// `heard` has the principals as STS and authorization see them.
fn plan(
    services: &Services,
    caller: &Caller,
    request: &QueryRequest,
    (region, heard): (&Region, &Region),
) -> Result<QueryPlan, IamError> {
    let (node, authorization) = (&services.node, &services.authorization);
    let mut others: Vec<RegionName> = node.directory.names();
    others.retain(|name| *name != node.region);
    let identity = authorization.identity(heard, caller);
    region.plan_query(&mut QueryContext {
        caller,
        authority: authorization.authority(caller, identity.as_ref()),
        known: authorization.known(region),
        heard: authorization.known(heard),
        issuer_keys: authorization.issuer_keys(),
        request,
        vault: &services.vault,
        entropy: &mut OsEntropy,
        now: node.now(region),
        ahead_of_clients_ms: node.faults.clock.ahead_of_clients_ms(),
        others: &others,
    })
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
        let node = &self.services.node;
        let region = self
            .services
            .state_before_reset()
            .unwrap_or_else(|| node.view.newest());
        plan(
            self.services,
            self.caller,
            self.request,
            (&region, &node.heard(&region)),
        )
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
