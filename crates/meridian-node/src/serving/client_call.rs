//! Implements for a real node what `meridian-serving` needs to serve a call.

use std::pin::pin;
use std::sync::{Arc, OnceLock};

use meridian_api::CallError;
use meridian_chaos::Staleness;
use meridian_chaos::explain::StaleRead;
use meridian_crypto::{ImportToken, OsEntropy, WrappingKey, WrappingKeySpec};
use meridian_emulators::localstack::custom_key;
use meridian_iam::Identity;
use meridian_kms::identity::Known;
use meridian_kms::{
    Answer, Authority, Caller, Change, Chosen, CommitResult, Context, ErrorCode, KmsError, Plan,
    PlanAnswers, PlanEffects, PreflightAnswer, PreflightQuestion, ProxyExchange, ProxyQuestion,
    ROTATION_TAKES_MS, Region, RegionName, Request, Response, Timestamp, Wrapping,
};
use meridian_kms::{lacks_wrapping_key, wrapping_key_needed};
use meridian_serving::{
    Attempt, KmsNode, Member, NotCommitted, Peers, RequestView, Settled, Views as _, serve, settle,
    stale_answer, view_of,
};
use tokio::sync::OnceCell;
use zeroize::Zeroizing;

use crate::serving::blocking_pool::Aborted;
use crate::serving::forward;
use crate::serving::pinned_views::PinnedViews;
use crate::serving::reset::interrupted;
use crate::serving::services::Services;
use crate::state::raft_node::LeaderLookup;

/// What the key that an operator makes is to be, if it has chosen.
pub type MakeChosen<'a> = &'a (dyn Fn() -> Option<Chosen> + Sync);

/// Lets the previews of one ImportKeyMaterial share one RSA operation.
pub type UnwrappedMaterial = OnceLock<Option<Zeroizing<Vec<u8>>>>;

pub struct ClientCall<'a> {
    services: &'a Arc<Services>,
    caller: &'a Caller,
    request: &'a Request,
    staleness: Staleness,
    /// The state that stale reads see, if it is not chosen by its age.
    older_state: Option<Arc<Region>>,
    /// Set if a `stale` fault has changed the result.
    pub stale_read: OnceLock<StaleRead>,
    /// Replaces the node's state once a reset has interrupted the call.
    last_state: Option<Arc<Region>>,
    /// Set by an operator, whom policies do not stop and for whom rotations take no time.
    operator: Option<MakeChosen<'a>>,
    /// Taken once for a call.
    wrapping_key: OnceCell<Arc<WrappingKey>>,
    /// The cluster's regions, if the request can name one for a replica or in a policy.
    regions: Vec<RegionName>,
    lookup: LeaderLookup<'a>,
}

impl<'a> ClientCall<'a> {
    /// A call whose reads see what is as old as this.
    pub fn new(
        services: &'a Arc<Services>,
        caller: &'a Caller,
        request: &'a Request,
        staleness: Staleness,
    ) -> ClientCall<'a> {
        ClientCall {
            services,
            caller,
            request,
            staleness,
            older_state: None,
            stale_read: OnceLock::new(),
            last_state: None,
            operator: None,
            wrapping_key: OnceCell::new(),
            regions: match request {
                Request::CreateKey(_) | Request::PutKeyPolicy(_) | Request::ReplicateKey(_) => {
                    services.node.directory.names()
                }
                _ => Vec::new(),
            },
            lookup: LeaderLookup::new(&services.node),
        }
    }

    pub fn by_operator(mut self, chosen: MakeChosen<'a>) -> ClientCall<'a> {
        self.operator = Some(chosen);
        self
    }

    pub fn with_older_state(mut self, older: Option<Arc<Region>>) -> ClientCall<'a> {
        self.older_state = older;
        self
    }

    /// Serves the call at the node that has received it.
    pub async fn serve(&mut self) -> Result<Response, CallError> {
        // Pinned here, so that the large future is not copied into the next one.
        if let Some(answer) = self.services.reset.unless_reset(pin!(serve(&*self))).await {
            return answer;
        }
        self.last_state = self.services.state_before_reset();
        if self.last_state.is_none() || self.request.operation().is_write() {
            return Err(interrupted());
        }
        match settle(&*self, &self.staleness, &mut PlanAnswers::default()).await? {
            Settled::Reply(response) => Ok(response),
            Settled::Commit(_) => Err(interrupted()),
        }
    }

    /// Plans once, here and now, and notes which keys were used if that is already the answer.
    pub fn plan_now(
        &self,
        region: &Region,
        effects: PlanEffects<'_>,
        answers: &PlanAnswers,
    ) -> Result<Plan, KmsError> {
        let services = self.services;
        let (plan, now) = self.plan_only(region, effects, answers)?;
        if let Request::CreateKey(new) = self.request
            && new.origin.as_deref() == Some("EXTERNAL")
        {
            services.wrapping_keys.expect_import();
        }
        let operation = self.request.operation();
        if let Plan::Reply(response) = &plan
            && operation.is_use()
        {
            // A stale view may be from before the clock was advanced.
            let now = match self.staleness.whole_ms {
                Some(_) => services.node.now(&services.node.view.applied()),
                None => now,
            };
            for key in response.keys_used() {
                let request_id = &self.caller.request_id;
                services.uses.note(key, operation, now, request_id);
            }
        }
        Ok(plan)
    }

    /// The plan, and the time for which it is made. For a read, this has no side effects.
    fn plan_only(
        &self,
        region: &Region,
        effects: PlanEffects<'_>,
        answers: &PlanAnswers,
    ) -> Result<(Plan, Timestamp), KmsError> {
        let services = self.services;
        let mut entropy = OsEntropy;
        let unwrap = |token: &ImportToken, wrapped: &[u8]| {
            let bytes = token.unwrap(wrapped)?;
            if let Some(recorder) = &services.recorder {
                recorder.imports(self.caller, &bytes);
            }
            Some(bytes)
        };
        let heard = services.node.heard(region);
        let identity = services.authorization.identity(&heard, self.caller);
        let known = (services.authorization.known(&heard), identity.as_ref());
        let without_material = custom_key::without_material(self.request);
        let mut cx = self.context(region, known, answers, &mut entropy);
        if self.operator.is_none()
            && let Some(chosen) = custom_key::chosen(self.request, cx.entropy)?
        {
            cx.chosen = Some(chosen);
            cx.request = without_material.as_ref().unwrap_or(self.request);
        }
        cx.effects = effects;
        let (faults, here) = (&services.node.faults, region.name().as_str());
        match (self.request, self.operator) {
            (Request::ImportKeyMaterial(_), _) => {
                cx.effects.tokens_expire_after_ms = faults.tokens_expire_after_ms(here);
            }
            (Request::RotateKeyOnDemand(_), None) => {
                let slower_by_ms = faults.rotations_slower_by_ms(here);
                cx.effects.rotation_takes_ms = ROTATION_TAKES_MS.saturating_add(slower_by_ms);
            }
            _ => {}
        }
        cx.wrapping.unwrap = &unwrap;
        let plan = region.plan(&mut cx)?;
        Ok((plan, cx.now))
    }

    /// What the request would get from a view of its own region, or of [`ClientCall::peer_state`].
    /// This has no side effects.
    pub fn preview(
        &self,
        view: &RequestView,
        unwrapped: &UnwrappedMaterial,
    ) -> Result<Answer, KmsError> {
        let (services, answers, mut entropy) = (self.services, PlanAnswers::default(), OsEntropy);
        let (state, peer) = match *view.state.name() == services.node.region {
            true => (view.state.clone(), self.peer_state()),
            false => (services.node.view.newest(), Some(view.state.clone())),
        };
        let heard = services.node.heard(&state);
        let identity = services.authorization.identity(&heard, self.caller);
        let known = (services.authorization.known(&heard), identity.as_ref());
        let without_material = custom_key::without_material(self.request);
        let unwrap = |token: &ImportToken, wrapped: &[u8]| {
            unwrapped.get_or_init(|| token.unwrap(wrapped)).clone()
        };
        let mut cx = self.context(&state, known, &answers, &mut entropy);
        cx.request = without_material.as_ref().unwrap_or(self.request);
        cx.effects = view.effects();
        cx.wrapping.unwrap = &unwrap;
        // An older state may be from before the clock was advanced.
        cx.now = services.node.now(cx.effects.newest.unwrap_or(&state));
        state.preview(&mut cx, peer.as_deref())
    }

    /// The state of the future primary region, if the request names one and this process has it.
    pub fn peer_state(&self) -> Option<Arc<Region>> {
        let name = self.request.text_member("PrimaryRegion")?;
        let mut found = None;
        self.services.node.states.for_each_last_known(|state| {
            if state.name().as_str() == name {
                found = Some(state.clone());
            }
        });
        found
    }

    fn pinned_views(&self) -> PinnedViews<'_> {
        PinnedViews::new(&self.services.node.view, self.older_state.as_ref())
    }

    /// Notes the cause if staleness changes the answer. Returns the older state's error, if any.
    fn note_stale_answer(&self, views: &PinnedViews<'_>) -> Option<KmsError> {
        let request = (self.caller, self.request);
        let unwrapped = UnwrappedMaterial::new();
        let stale = stale_answer(views, &self.staleness, request, &|view| {
            self.preview(view, &unwrapped)
        })?;
        self.stale_read.get_or_init(|| stale.cause);
        stale.error
    }

    /// Plans on a view, in the blocking pool if that is slow.
    async fn plan_on(&self, view: RequestView, answers: &PlanAnswers) -> Result<Plan, KmsError> {
        let services = self.services;
        let ended = |Aborted| KmsError::bare(ErrorCode::KMSInternalException);
        if let Request::GetParametersForImport(request) = self.request
            && let Some(spec) = wrapping_key_needed(request)
            && self.wrapping_key.get().is_none()
        {
            // Most of what is refused is refused before this is missing.
            let planned = self.plan_now(&view.state, view.effects(), answers);
            if !lacks_wrapping_key(&planned) {
                return planned;
            }
            let take = || self.take_wrapping_key(spec);
            let taken = self.wrapping_key.get_or_try_init(take).await;
            taken.map_err(ended)?;
        }
        if self.operator.is_some() || !self.request.takes_long() {
            return self.plan_now(&view.state, view.effects(), answers);
        }
        let (owned, caller, request) =
            (services.clone(), self.caller.clone(), self.request.clone());
        let answers = answers.clone();
        let planning = services.blocking_pool.run(move || {
            let call = ClientCall::new(&owned, &caller, &request, Staleness::default());
            call.plan_now(&view.state, view.effects(), &answers)
        });
        planning.await.map_err(ended)?
    }

    /// Reports this node's uses of keys first, if a policy decides this call by the last one.
    async fn report_uses_for_policies(&self) {
        let (Request::DisableKey(_) | Request::ScheduleKeyDeletion(_)) = self.request else {
            return;
        };
        let services = self.services;
        let region = services.node.view.applied();
        let identity = services
            .authorization
            .identity(&services.node.heard(&region), self.caller);
        if region.asks_for_last_use(self.caller, identity.as_deref(), self.request) {
            services.usage_flush.flush().await;
        }
    }

    /// A key that was made ahead, or else one that is made now.
    async fn take_wrapping_key(&self, spec: WrappingKeySpec) -> Result<Arc<WrappingKey>, Aborted> {
        let (keys, pool) = (
            self.services.wrapping_keys.clone(),
            &self.services.blocking_pool,
        );
        match keys.take(spec) {
            Some(key) => Ok(key),
            None => pool.run(move || keys.generate(spec)).await,
        }
    }

    /// Answers another region's question about this call.
    pub fn answer(&self, region: &Region, question: &PreflightQuestion) -> PreflightAnswer {
        let (answers, mut entropy) = (PlanAnswers::default(), OsEntropy);
        let services = self.services;
        let heard = services.node.heard(region);
        let identity = services.authorization.identity(&heard, self.caller);
        let known = (services.authorization.known(&heard), identity.as_ref());
        let cx = self.context(region, known, &answers, &mut entropy);
        region.answer_to(&cx, question)
    }

    /// The surroundings of a plan.
    fn context<'b>(
        &'b self,
        region: &Region,
        (known, identity): (Known<'b>, Option<&'b Arc<Identity>>),
        answers: &'b PlanAnswers,
        entropy: &'b mut OsEntropy,
    ) -> Context<'b> {
        let services = self.services;
        Context {
            caller: self.caller,
            authority: match self.operator {
                Some(_) => Authority::Operator,
                None => services.authorization.authority(self.caller, identity),
            },
            principals: Some(known),
            request: self.request,
            chosen: self.operator.and_then(|choose| choose()),
            vault: &services.vault,
            entropy,
            now: services.node.now(region),
            regions: &self.regions,
            wrapping: Wrapping {
                key: self.wrapping_key.get().map(Arc::as_ref),
                unwrap: &ImportToken::unwrap,
            },
            attestation_root: services.attestation_root.as_ref(),
            answers,
            effects: PlanEffects::default(),
        }
    }
}

impl KmsNode for ClientCall<'_> {
    fn member(&self) -> &impl Member {
        &self.lookup
    }

    fn peers(&self) -> &impl Peers {
        &**self.services
    }

    fn caller(&self) -> &Caller {
        self.caller
    }

    fn request(&self) -> &Request {
        self.request
    }

    fn staleness(&self) -> &Staleness {
        &self.staleness
    }

    async fn stale_error(&self) -> Option<KmsError> {
        self.note_stale_answer(&self.pinned_views())
    }

    fn has_caught_up(&self) -> bool {
        self.services.node.has_caught_up()
    }

    async fn plan(&self, staleness: &Staleness, answers: &PlanAnswers) -> Result<Plan, KmsError> {
        self.report_uses_for_policies().await;
        let view = match &self.last_state {
            Some(last) => RequestView::fresh(last.clone()),
            None if staleness.is_none() => RequestView::fresh(self.services.node.view.newest()),
            None => {
                let views = self.pinned_views();
                self.note_stale_answer(&views);
                view_of(&views, staleness, (self.caller, self.request))
            }
        };
        self.plan_on(view, answers).await
    }

    async fn ask_region(&self, question: &PreflightQuestion) -> Option<PreflightAnswer> {
        let region = &question.region;
        let asked = self.services.links.preflight(question).await;
        asked
            .inspect_err(
                |error| tracing::debug!(%region, error = error.0, "preflight request failed"),
            )
            .ok()
    }

    async fn ask_proxy(&self, question: ProxyQuestion) -> ProxyExchange {
        self.services.xks_proxies.ask(question).await
    }

    async fn propose(&self, change: Change) -> Result<(u64, CommitResult), NotCommitted> {
        self.services.propose_for(self.caller, change).await
    }

    async fn hand_to_leader(&self) -> Attempt {
        self.report_uses_for_policies().await;
        let services = self.services;
        let leader = services.node.known_leader().map(|(leader, _)| leader);
        match leader.filter(|leader| *leader != services.node.id) {
            Some(leader) => {
                forward::to_leader(&services.node, leader, self.caller, self.request).await
            }
            None => Attempt::NotLeader,
        }
    }

    async fn flush_usage(&self) {
        self.services.usage_flush.flush().await;
    }
}
