//! Implements [`Kms`] for one node. It answers at once if no other node has to be asked;
//! `meridian-serving` does the rest.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use meridian_api::{AuditContext, CallError, KeySetStates, Kms};
use meridian_chaos::{CallEffects, Staleness};
use meridian_crypto::Vault;
use meridian_kms::iam::{IamError, IssuedKey, QueryRequest, find_holder};
use meridian_kms::{
    Caller, Plan, PlanAnswers, PreflightAnswer, PreflightQuestion, Request, Response,
    is_of_unknown_region,
};
use meridian_proto::v1::WatchKeySetRequest;
use meridian_serving::{
    Attempt, Views as _, may_answer_at_once, pass_on, refusal_by_fault, serve_at_leader,
};

use crate::faults::injection::Injection;
use crate::serving::client_call::ClientCall;
use crate::serving::pinned_views::staleness_of;
use crate::serving::services::Services;
use crate::serving::{iam, key_watch};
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
        if self
            .services
            .reset
            .unless_reset(self.node().barrier())
            .await
            != Some(true)
        {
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

    /// Who holds an access key, if IAM or STS has made it here. `None` until the node has caught up.
    pub fn holder(&self, id: &str, token: Option<&str>) -> Option<IssuedKey> {
        if !self.node().has_caught_up() {
            return None;
        }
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
        let operation = request.operation().name();
        let effects = injection.add_to(self.services.call_effects(operation, &caller, &request));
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
            let delay = tokio::time::sleep(Duration::from_millis(effects.delay_ms));
            kms.services.reset.unless_reset(delay).await;
            if let Some(refusal) = refusal_by_fault(&effects) {
                return Err(refusal);
            }
            let answer = match injection.stale {
                Some((part, older)) if !request.operation().is_write() => {
                    let call =
                        ClientCall::new(&kms.services, &caller, &request, staleness_of(part));
                    call.with_older_state(older).serve().await
                }
                _ => kms.serve(caller, request).await,
            };
            pass_on(&effects, answer)
        }
        .boxed()
    }

    fn serve(
        &self,
        caller: Caller,
        request: Request,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        if let Some(refusal) = self.services.refusal() {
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
            let call = ClientCall::new(&kms.services, &caller, &request, staleness);
            let answer = call.serve().await;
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
        request: WatchKeySetRequest,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        key_watch::open(self.services.clone(), caller, request).boxed()
    }
}
