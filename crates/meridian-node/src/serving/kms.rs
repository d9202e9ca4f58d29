//! Implements [`Kms`] for one node. It answers at once if no other node has to be asked;
//! `meridian-serving` does the rest.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt};
use meridian_api::{AuditContext, CallError, Kms, machine_now_ms};
use meridian_chaos::{CallEffects, IncomingCall, Staleness, call_key_names};
use meridian_crypto::Vault;
use meridian_kms::iam::{IamError, IssuedKey, QueryRequest, find_holder};
use meridian_kms::{
    Caller, KeyRef, Plan, PlanAnswers, PreflightAnswer, PreflightQuestion, Request, Response,
    is_of_unknown_region,
};
use meridian_proto::v1::{DescribeKeyRequest, KeySetState};
use meridian_serving::{
    Attempt, Views as _, may_answer_at_once, pass_on, refusal_by_fault, serve, serve_at_leader,
};

use crate::faults::injection::Injection;
use crate::serving::client_call::ClientCall;
use crate::serving::iam;
use crate::serving::pinned_views::staleness_of;
use crate::serving::services::Services;
use crate::state::raft_node::RaftNode;

/// The KMS API as one node of a region serves it.
#[derive(Clone)]
pub struct NodeKms {
    pub(super) services: Arc<Services>,
}

impl NodeKms {
    pub fn new(services: Services) -> NodeKms {
        let services = Arc::new(services);
        NodeKms { services }
    }

    pub fn node(&self) -> &Arc<RaftNode> {
        &self.services.node
    }

    pub fn vault(&self) -> &Vault {
        &self.services.vault
    }

    /// Whether a ReplicateKey would be refused only because its region has not started. This has no
    /// effect, and no history records it.
    pub async fn lacks_region(&self, caller: &Caller, request: &Request) -> bool {
        if !self.node().barrier().await {
            return false;
        }
        let call = ClientCall::new(&self.services, caller, request, Staleness::default());
        let planned = call.plan_now(&self.node().view.newest(), None, &PlanAnswers::default());
        planned.is_err_and(|error| is_of_unknown_region(&error))
    }

    /// Carries out a call at the node that leads, as another node believes.
    pub async fn at_leader(&self, caller: &Caller, request: &Request) -> Attempt {
        let call = ClientCall::new(&self.services, caller, request, Staleness::default());
        serve_at_leader(&call).await
    }

    /// Answers another region's question, for whoever is asking there.
    pub fn answer(&self, question: &PreflightQuestion) -> PreflightAnswer {
        let region = self.services.node.view.newest();
        match question.asked() {
            Some((caller, request)) => {
                let call = ClientCall::new(&self.services, caller, &request, Staleness::default());
                call.answer(&region, question)
            }
            None => region.answer(question),
        }
    }

    /// Who holds an access key, if IAM or STS has made it here.
    pub fn holder(&self, id: &str, token: Option<&str>) -> Option<IssuedKey> {
        let region = self.services.node.view.applied();
        let now = self.services.node.now(&region);
        let (known, vault) = (self.services.node.heard(&region), &self.services.vault);
        let holder = find_holder(
            self.services.authorization.known(&known),
            vault,
            (id, token),
            now,
        )?;
        let secret = self.services.authorization.secret(vault, id);
        Some(IssuedKey { secret, holder })
    }

    /// The fast path: no await, no lock that is held across one, no disk. `None` if there is no
    /// answer at once.
    fn answer_at_once(&self, caller: &Caller, request: &Request) -> Option<Response> {
        let region = self.services.node.view.newest();
        let call = ClientCall::new(&self.services, caller, request, Staleness::default());
        match call.plan_now(&region, None, &PlanAnswers::default()) {
            Ok(Plan::Reply(response)) => Some(response),
            Ok(Plan::Commit(_) | Plan::Ask(_)) | Err(_) => None,
        }
    }

    /// The error for every request, if this node was removed from its region or has the wrong key.
    fn refusal(&self) -> Option<CallError> {
        let problem = self.node().directory.own_problem.get()?;
        Some(CallError::Unavailable {
            definite: true,
            message: problem.message,
        })
    }

    /// The key that a caller may watch: one that it may describe.
    async fn watched(&self, caller: &Caller, key_id: String) -> Result<KeyRef, CallError> {
        if let Some(refusal) = self.refusal() {
            return Err(refusal);
        }
        let request = Request::DescribeKey(DescribeKeyRequest {
            key_id: Some(key_id),
            ..Default::default()
        });
        let call = ClientCall::new(&self.services, caller, &request, Staleness::default());
        let Response::DescribeKey(described) = serve(&call).await? else {
            return Err(CallError::Internal(
                "DescribeKey got the response of another operation".into(),
            ));
        };
        let arn = described.key_metadata.and_then(|it| it.arn);
        let key = arn.and_then(|arn| self.services.node.view.newest().meant(caller, &arn));
        key.ok_or_else(|| CallError::Internal("a described key has an ARN".into()))
    }
}

impl NodeKms {
    /// Begins a call. A fault may refuse it, delay it, or drop its answer.
    pub fn begin(
        &self,
        caller: Caller,
        request: Request,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        self.begin_with(caller, request, Injection::default())
    }

    /// The same, with more faults for this one call.
    pub fn begin_with(
        &self,
        caller: Caller,
        request: Request,
        injection: Injection,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        let effects = injection.add_to(self.call_effects(&caller, &request));
        let Some(recorder) = &self.services.recorder else {
            return self.receive(caller, request, effects, injection);
        };
        let refused = effects.as_ref().is_some_and(|it| it.refuse.is_some());
        let call = recorder.begin(self.node(), &caller, &request, refused, &injection);
        let answer = self.receive(caller, request, effects, injection);
        async move {
            let answer = answer.await;
            call.end(&answer);
            answer
        }
        .boxed()
    }

    fn receive(
        &self,
        caller: Caller,
        request: Request,
        effects: Option<CallEffects>,
        injection: Injection,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        let Some(effects) = effects else {
            return self.serve(caller, request);
        };
        let kms = self.clone();
        async move {
            kms.services.node.resumed().await;
            tokio::time::sleep(Duration::from_millis(effects.delay_ms)).await;
            if let Some(refusal) = refusal_by_fault(&effects) {
                return Err(refusal);
            }
            let answer = match injection.stale {
                Some((part, older)) if !request.operation().is_write() => {
                    let call =
                        ClientCall::new(&kms.services, &caller, &request, staleness_of(part));
                    serve(&call.with_older_state(older)).await
                }
                _ => kms.serve(caller, request).await,
            };
            pass_on(&effects, answer)
        }
        .boxed()
    }

    /// What faults do to a call. `None` if there are none.
    fn call_effects(&self, caller: &Caller, request: &Request) -> Option<CallEffects> {
        let faults = &self.services.node.faults;
        if faults.is_calm() {
            return None;
        }
        let account = caller.account.to_string();
        let by_key = faults
            .follow()
            .borrow()
            .filters_calls_by_key(machine_now_ms());
        let key_names = match by_key {
            true => call_key_names(&self.services.node.view.applied(), caller, request),
            false => Vec::new(),
        };
        Some(faults.call_effects(&IncomingCall {
            region: self.services.node.region.as_str(),
            operation: request.operation().name(),
            key_names: &key_names,
            account: &account,
        }))
    }

    fn serve(
        &self,
        caller: Caller,
        request: Request,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        if let Some(refusal) = self.refusal() {
            return futures::future::ready(Err(refusal)).boxed();
        }
        let services = &self.services;
        let operation = request.operation();
        let staleness = match operation.is_write() {
            true => Staleness::default(),
            false => services
                .node
                .faults
                .staleness(services.node.region.as_str(), services.node.id),
        };
        if may_answer_at_once(operation, &staleness, services.node.has_caught_up())
            && !request.takes_long()
            && let Some(response) = self.answer_at_once(&caller, &request)
        {
            return futures::future::ready(Ok(response)).boxed();
        }
        let kms = self.clone();
        async move {
            let answer = serve(&ClientCall::new(
                &kms.services,
                &caller,
                &request,
                staleness,
            ))
            .await;
            answer.map(|mut response| {
                // `apply` writes this response, and does not know the principals of the seed.
                if let Response::ReplicateKey(replica) = &mut response
                    && let Some(policy) = &mut replica.replica_policy
                {
                    *policy = kms
                        .services
                        .authorization
                        .known(&kms.services.node.view.newest())
                        .with_arns(policy);
                }
                response
            })
        }
        .boxed()
    }
}

impl Kms for NodeKms {
    fn call(&self, caller: Caller, request: Request) -> BoxFuture<'_, Result<Response, CallError>> {
        self.begin(caller, request)
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        if let Some(problem) = self.node().directory.own_problem.get() {
            return futures::future::ready(Err(IamError::unavailable(problem.message))).boxed();
        }
        async move { iam::serve(&self.services, &caller, &request).await }.boxed()
    }

    fn now_ms(&self) -> Option<i64> {
        Some(self.services.node.now(&self.services.node.view.applied()).0)
    }

    fn seen(&self, caller: &Caller, request: &Request) -> AuditContext {
        let region = self.services.node.view.applied();
        AuditContext {
            keys: region.keys_meant(caller, request),
            hides_materials: region.hides_materials(caller, request),
        }
    }

    fn key_arn(&self, caller: &Caller, request: &Request) -> Option<String> {
        self.services.node.view.applied().key_arn(caller, request)
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        key_id: String,
    ) -> BoxStream<'static, Result<KeySetState, CallError>> {
        let kms = self.clone();
        let first = async move {
            match kms.watched(&caller, key_id).await {
                Err(error) => futures::stream::once(async { Err(error) }).boxed(),
                Ok(key) => {
                    let views =
                        tokio_stream::wrappers::WatchStream::new(kms.services.node.view.follow());
                    let states = views.map(move |region| region.key_set_state(&key));
                    distinct(states).map(Ok).boxed()
                }
            }
        };
        futures::stream::once(first).flatten().boxed()
    }
}

/// Leaves out what is the same as before.
fn distinct(
    states: impl futures::Stream<Item = KeySetState> + Send + 'static,
) -> impl futures::Stream<Item = KeySetState> + Send + 'static {
    states
        .scan(None, |last: &mut Option<KeySetState>, state| {
            let changed = last.as_ref() != Some(&state);
            if changed {
                *last = Some(state.clone());
            }
            futures::future::ready(Some(changed.then_some(state)))
        })
        .filter_map(futures::future::ready)
}
