//! Serves a call: at the node that the client has called, and at the leader.

use meridian_chaos::{CallEffects, Staleness};
use meridian_kms::planted::{Bug, is_planted};
use meridian_kms::{
    Change, CommitResult, Consistency, ErrorCode, Inquiry, KmsError, Operation, Plan, PlanAnswers,
    PreflightAnswer, Request, Response,
};

use crate::error::{CallError, THROTTLED_BY_FAULT};
use crate::leader::{barrier, retry_with_leader};
use crate::node::{Attempt, KmsNode, Leader, Member, NotCommitted};
use crate::other_regions::{preflight, wait_for_keys};

/// Questions to proxies in one call: ReEncrypt between two key stores has two, and the key may move
/// meanwhile.
const PROXY_QUESTIONS_MAX: usize = 4;
/// Changes that one read can need before it is answered: it names two keys at most.
const CHANGES_FOR_READ_MAX: usize = 2;

/// What a call comes to once nobody is left to ask.
#[allow(
    clippy::large_enum_variant,
    reason = "lives for one call; a box would only cost every answer an allocation"
)]
pub enum Settled {
    /// The answer; nothing changes.
    Reply(Response),
    /// A change to propose. For a read it has to be there first: settle again once it is.
    Commit(Change),
}

/// Whether a node may answer an operation from its own view without asking anybody.
pub fn may_answer_at_once(operation: Operation, staleness: &Staleness, caught_up: bool) -> bool {
    operation.consistency() == Consistency::Local
        && staleness.is_none()
        && (caught_up || is_planted(Bug::RestartedShowsItsPast))
}

/// Serves a call at the node that the client has called.
///
/// # Errors
/// AWS's refusal, or what only a cluster can suffer.
pub async fn serve(node: &impl KmsNode) -> Result<Response, CallError> {
    let operation = node.request().operation();
    if operation.is_write() {
        check_against_stale_view(node).await?;
        return write(node).await;
    }
    let newest = Staleness::default();
    if may_answer_at_once(operation, node.staleness(), node.has_caught_up()) {
        // A refusal is not the region's word: this node may lag behind it, and no region may refuse
        // a ciphertext whose material it has confirmed (R2).
        if let Ok(settled) = settle(node, &newest, &mut PlanAnswers::default()).await {
            return end_read(node, settled).await;
        }
    }
    let answer = read(node).await?;
    let Request::GetKeyLastUsage(_) = node.request() else {
        return Ok(answer);
    };
    // Who may ask for the last use of a key is told of the uses at this node too; for who may not,
    // nothing is written.
    node.flush_usage().await;
    read(node).await
}

/// Fails a write that a fault lets miss an earlier one.
async fn check_against_stale_view(node: &impl KmsNode) -> Result<(), CallError> {
    if node.staleness().is_none() {
        return Ok(());
    }
    // A follower that has not applied the earlier write yet would find nothing to hide.
    if !barrier(node.member()).await {
        return Err(CallError::NoLeader);
    }
    match node.stale_error().await {
        Some(error) => Err(error.into()),
        None => Ok(()),
    }
}

/// Answers a read from what the region has agreed on, or from an older view if a fault says so.
async fn read(node: &impl KmsNode) -> Result<Response, CallError> {
    // An older view is one that this node had after it caught up: what it found in its log at the
    // start may be older than any fault allows.
    let is_old_enough = node.staleness().whole_ms.is_some() && node.has_caught_up();
    if !is_old_enough && !barrier(node.member()).await {
        return Err(CallError::NoLeader);
    }
    let settled = settle(node, node.staleness(), &mut PlanAnswers::default()).await?;
    end_read(node, settled).await
}

/// Answers a read, at the leader if something has to be there first.
async fn end_read(node: &impl KmsNode, settled: Settled) -> Result<Response, CallError> {
    match settled {
        Settled::Reply(response) => Ok(response),
        Settled::Commit(_) => write(node).await,
    }
}

async fn write(node: &impl KmsNode) -> Result<Response, CallError> {
    let attempt = |leader| async move {
        let attempt = match leader {
            Leader::Here => serve_at_leader(node).await,
            Leader::Elsewhere => node.hand_to_leader().await,
        };
        match attempt {
            Attempt::Answered(index, answer) => Some((index, answer)),
            Attempt::NotLeader => None,
        }
    };
    let answered = retry_with_leader(node.member(), attempt).await;
    let (index, answer) = answered.ok_or(CallError::NoLeader)?;
    // The client's next read here must not be older than this answer.
    if !node.member().applied(index).await {
        return Err(CallError::Timeout { definite: false });
    }
    if answer.is_ok() {
        wait_for_keys(node).await;
    }
    answer
}

/// Serves a call at the node that leads, as it believes. What a read needs is made first, and then
/// the read is answered.
pub async fn serve_at_leader(node: &impl KmsNode) -> Attempt {
    let newest = Staleness::default();
    let (mut answers, mut changes, mut applied) = (PlanAnswers::default(), 0, 0);
    let mut confirmed = false;
    loop {
        match settle(node, &newest, &mut answers).await {
            Ok(Settled::Reply(response)) => return Attempt::Answered(applied, Ok(response)),
            Ok(Settled::Commit(change)) if node.request().operation().is_write() => {
                return answer_to(node.propose(change).await);
            }
            Ok(Settled::Commit(_)) if changes == CHANGES_FOR_READ_MAX => {
                let bug = CallError::Internal("a read needs ever more".into());
                return Attempt::Answered(applied, Err(bug));
            }
            Ok(Settled::Commit(change)) => match node.propose(change).await {
                Ok((index, _)) => (applied, changes) = (index, changes + 1),
                Err(error) => return not_committed(error),
            },
            Err(error) if confirmed => return Attempt::Answered(applied, Err(error.into())),
            // A refusal must rest on the agreed state too: this node may have been deposed without
            // knowing it.
            Err(_) => {
                if !barrier(node.member()).await {
                    return Attempt::Answered(0, Err(CallError::NoLeader));
                }
                (answers.region, confirmed) = (None, true);
            }
        }
    }
}

/// Plans until there is a reply or a change, and asks on the way who has to be asked.
///
/// # Errors
/// A refusal, by the view that the call is answered from.
pub async fn settle(
    node: &impl KmsNode,
    staleness: &Staleness,
    answers: &mut PlanAnswers,
) -> Result<Settled, KmsError> {
    loop {
        match node.plan(staleness, answers).await? {
            Plan::Reply(response) => return Ok(Settled::Reply(response)),
            Plan::Commit(change) => return Ok(Settled::Commit(change)),
            Plan::Ask(Inquiry::Region(question)) => {
                if answers.region.is_some() {
                    // It was asked, and that did not help.
                    return Err(KmsError::region_unreachable(&question.region));
                }
                let answer = preflight(node, &question).await;
                answers.region = Some(answer.unwrap_or_else(PreflightAnswer::missing));
            }
            Plan::Ask(Inquiry::Proxy(question)) if answers.proxies.len() < PROXY_QUESTIONS_MAX => {
                answers.proxies.push(node.ask_proxy(*question).await);
            }
            Plan::Ask(Inquiry::Proxy(_)) => {
                return Err(KmsError::bare(ErrorCode::KMSInternalException));
            }
        }
    }
}

/// What a client is told of a change that it has asked for.
pub fn answer_to(committed: Result<(u64, CommitResult), NotCommitted>) -> Attempt {
    match committed {
        Ok((index, CommitResult::Answered(Ok(Response::DisableKey(_)))))
            if is_planted(Bug::RefusedAfterCommit) =>
        {
            let refused = KmsError::bare(ErrorCode::KMSInternalException);
            Attempt::Answered(index, Err(refused.into()))
        }
        Ok((index, CommitResult::Answered(answer))) => {
            Attempt::Answered(index, answer.map_err(CallError::from))
        }
        Ok((index, CommitResult::Done)) => {
            let bug = CallError::Internal("a request was applied as something else".into());
            Attempt::Answered(index, Err(bug))
        }
        Err(error) => not_committed(error),
    }
}

fn not_committed(error: NotCommitted) -> Attempt {
    match error {
        NotCommitted::NotLeader => Attempt::NotLeader,
        NotCommitted::Unknown(_) => {
            Attempt::Answered(0, Err(CallError::Timeout { definite: false }))
        }
    }
}

/// What the front door does of itself with a call, if a fault says so: the refusal that it answers
/// with.
pub fn refusal_by_fault(effects: &CallEffects) -> Option<CallError> {
    if effects.disconnect {
        return Some(CallError::Reset);
    }
    let (refuse, text) = (effects.refuse.as_ref()?, crate::error::REFUSED_BY_FAULT);
    if let Some(status) = refuse.status_code.and_then(|it| it.try_into().ok()) {
        return Some(CallError::injected(&refuse.code, status));
    }
    Some(match ErrorCode::from_name(&refuse.code) {
        Some(ErrorCode::ThrottlingException) => {
            KmsError::new(ErrorCode::ThrottlingException, THROTTLED_BY_FAULT).into()
        }
        Some(code) => KmsError::new(code, text).into(),
        None => CallError::Unavailable {
            definite: true,
            message: text.into(),
        },
    })
}

/// What the front door lets the client know of an answer.
///
/// # Errors
/// The answer's own, or that a fault has lost it.
pub fn pass_on<T>(effects: &CallEffects, answer: Result<T, CallError>) -> Result<T, CallError> {
    match effects {
        CallEffects { reset: true, .. } => Err(CallError::Reset),
        CallEffects {
            lose_answer: true, ..
        } => Err(CallError::Timeout { definite: false }),
        _ => answer,
    }
}
