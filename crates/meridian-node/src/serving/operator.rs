//! What an operator does to a region: calls at the node that leads it, as the root of an account,
//! that policies do not decide about.

use meridian_api::CallError;
use meridian_chaos::Staleness;
use meridian_kms::{
    AccountId, Caller, Change, KeyRef, PreflightAnswer, PreflightQuestion, RegionName, Request,
    Response,
};
use meridian_serving::{Attempt, NotCommitted, serve_at_leader};

use crate::serving::client_call::{ClientCall, MakeChosen};
use crate::serving::kms::NodeKms;

/// Carries a request out at a node that leads. If a key of a seed is chosen, CreateKey makes that
/// key, and new material gets the ID that it has in every cluster.
///
/// # Errors
/// As [`meridian_api::Kms::call`]; also that the node does not lead.
pub async fn call(
    kms: &NodeKms,
    account: AccountId,
    request: Request,
    chosen: MakeChosen<'_>,
) -> Result<Response, CallError> {
    let partition = kms.node().region.partition();
    let caller = Caller {
        account,
        principal: format!("arn:{partition}:iam::{account}:root"),
        request_id: "seed".into(),
        invocation: None,
        client: Default::default(),
        issued: None,
    };
    let call = ClientCall::new(&kms.services, &caller, &request, Staleness::default());
    match serve_at_leader(&call.by_operator(chosen)).await {
        Attempt::Answered(_, answer) => answer,
        Attempt::NotLeader => Err(CallError::NoLeader),
    }
}

/// Commits a change that no request makes.
///
/// # Errors
/// The node does not lead, or has no quorum.
pub async fn commit(kms: &NodeKms, change: Change) -> Result<(), CallError> {
    match kms.node().propose(change).await {
        Ok(_) => Ok(()),
        Err(NotCommitted::NotLeader) => Err(CallError::NoLeader),
        Err(NotCommitted::Unknown(_)) => Err(CallError::Timeout { definite: false }),
    }
}

/// Asks another region about its key.
///
/// # Errors
/// The region does not respond.
pub async fn ask(
    kms: &NodeKms,
    region: &RegionName,
    key: KeyRef,
) -> Result<PreflightAnswer, CallError> {
    let question = PreflightQuestion {
        region: region.clone(),
        key,
        primary_for: None,
    };
    let answer = kms.services.links.preflight(&question).await;
    answer.map_err(|error| CallError::Unavailable {
        definite: true,
        message: format!("{region} does not respond: {}", error.0),
    })
}
