//! Implements [`Kms`] for one node. It answers at once if no other node has to be asked;
//! `meridian-serving` does the rest.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_chaos::explain::{RequestEnd, StaleRead};
use meridian_chaos::{AuthenticationError, Service, Stage, Staleness, request_key};
use meridian_crypto::Vault;
use meridian_kms::iam::{IamError, IssuedKey, QueryRequest, find_holder};
use meridian_kms::{
    Caller, Plan, PlanAnswers, PreflightAnswer, PreflightQuestion, Reason, Region, Request,
    Response, is_of_unknown_region,
};
use meridian_proto::v1::WatchKeySetRequest;
use meridian_serving::{Attempt, Views as _, may_answer_at_once, serve_at_leader};

use crate::faults::injection::Injection;
use crate::serving::client_call::ClientCall;
use crate::serving::services::Services;
use crate::serving::tracker::{Recording, RequestTracker};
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
        let planned = call.plan_now(
            &self.node().view.newest(),
            Default::default(),
            &PlanAnswers::default(),
        );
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
            // Time that has passed only for clients expires no session, such as that of --role.
            region
                .session_time(now.plus_ms(-self.node().faults.clock.ahead_of_clients_ms().max(0))),
        )?;
        let secret = self.services.authorization.secret(vault, id);
        Some(IssuedKey { secret, holder })
    }

    /// Explains a request that failed authentication, if this node has stale IAM data.
    pub fn explain_unknown_access_key(&self, operation: &str, code: &str, outcome: OutcomeSlot) {
        if self.node().has_stale_principals() {
            let recording = Recording::Other { invocation: None };
            let reason = Reason::from_code(code, None);
            RequestTracker::new(&self.services, operation, None, recording, outcome)
                .finish(RequestEnd::Rejected { code, reason }, Some(code));
        }
    }

    /// The fast path: no await, no lock that is held across one, no disk. `None` if there is no
    /// answer at once.
    fn answer_at_once(&self, caller: &Caller, request: &Request) -> Option<Response> {
        let has_caught_up = self.node().has_caught_up();
        if !may_answer_at_once(request.operation(), &Staleness::default(), has_caught_up)
            || request.takes_long()
            || self.services.refusal().is_some()
        {
            return None;
        }
        let region = self.services.node.view.newest();
        let call = ClientCall::new(&self.services, caller, request, Staleness::default());
        match call.plan_now(&region, Default::default(), &PlanAnswers::default()) {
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
        self.begin_with(
            caller,
            request,
            Injection::default(),
            OutcomeSlot::default(),
        )
    }

    /// The same, with more faults for this one call, and with a place for its outcome.
    pub fn begin_with(
        &self,
        caller: Caller,
        mut request: Request,
        injection: Injection,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        let (services, operation) = (&self.services, request.operation().name());
        let effects = services.call_effects(
            (Service::Kms, operation),
            &caller,
            Some(&request),
            &injection,
        );
        let recorded = services.recorder.as_ref().map(|recorder| {
            let refused = effects
                .as_ref()
                .is_some_and(|it| it.last_stage() < Stage::Executing);
            Box::new(recorder.begin(self.node(), &caller, &request, refused, &injection))
        });
        if effects.is_none()
            && let Some(response) = self.answer_at_once(&caller, &request)
        {
            let result = Ok(response);
            if let Some(call) = recorded {
                call.end(&result);
            }
            return futures::future::ready(result).boxed();
        }
        let recording = recorded.map_or(Recording::Off, Recording::Call);
        let mut tracker = RequestTracker::new(services, operation, effects, recording, outcome);
        tracker.set_key(request_key(&self.node().view.applied(), &caller, &request));
        if tracker.shortens_page() {
            request.shorten_page();
        }
        let kms = self.clone();
        async move {
            let served = tracker
                .run(Box::pin(kms.serve(&caller, &request, injection)))
                .await;
            let (result, stale_read) = served.unwrap_or_else(|error| (Err(error), None));
            tracker.set_stale_read(stale_read);
            tracker.finish_call(&result);
            result
        }
        .boxed()
    }

    async fn serve(
        &self,
        caller: &Caller,
        request: &Request,
        injection: Injection,
    ) -> (Result<Response, CallError>, Option<StaleRead>) {
        let (services, node) = (&self.services, self.node());
        if let Some(refusal) = services.refusal() {
            return (Err(refusal), None);
        }
        let is_write = request.operation().is_write();
        let staleness = match &injection.stale {
            Some(injected)
                if injected.authenticates && !injected.state.knows_access_key(caller) =>
            {
                let code = AuthenticationError::UNRECOGNIZED_CLIENT.kms_code;
                return (Err(CallError::injected(code, 400)), Some(injected.cause()));
            }
            Some(injected) => Staleness::of(&injected.fault),
            None => node
                .faults
                .staleness(node.region.as_str(), node.id, is_write),
        };
        let older = injection.stale.as_ref().map(|it| it.state.clone());
        let mut call =
            ClientCall::new(services, caller, request, staleness).with_older_state(older);
        let mut result = call.serve().await;
        // `apply` writes this response, and does not know the principals of the seed.
        if let Ok(Response::ReplicateKey(replica)) = &mut result
            && let Some(policy) = &mut replica.replica_policy
        {
            *policy = services
                .authorization
                .known(&node.view.newest())
                .with_arns(policy);
        }
        let cause = call.stale_read.take();
        (
            result,
            cause.map(|it| injection.stale.map_or(it, |it| it.cause())),
        )
    }

    /// As [`Kms::query`], with more faults for this one call.
    pub fn query_with(
        &self,
        caller: Caller,
        request: QueryRequest,
        injection: Injection,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        async move { iam::receive(&self.services, &caller, &request, &injection, outcome).await }
            .boxed()
    }

    /// As [`Kms::watch_key_set`], with more faults for this one stream.
    pub fn watch_with(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        injection: Injection,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'static, Result<KeySetStates, CallError>> {
        key_watch::open(self.services.clone(), caller, request, injection, outcome).boxed()
    }

    /// Serves a request to STS or IAM to which a follower has applied the faults.
    ///
    /// # Errors
    /// As [`Kms::query`].
    pub async fn query_at_leader(
        &self,
        caller: &Caller,
        request: &QueryRequest,
    ) -> Result<String, IamError> {
        iam::serve(&self.services, caller, request).await
    }
}

impl Kms for NodeKms {
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        self.begin_with(caller, request, Injection::default(), outcome)
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        self.query_with(caller, request, Injection::default(), outcome)
    }

    fn now_ms(&self) -> Option<i64> {
        Some(self.services.node.now(&self.services.node.view.applied()).0)
    }

    fn state(&self) -> Option<Arc<Region>> {
        Some(self.services.node.view.applied())
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        self.watch_with(caller, request, Injection::default(), outcome)
    }
}
