//! A region with nodes in this process. It chooses the node that serves a request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::StreamExt as _;
use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Region, Request, Response, WATCH_KEY_SET};
use meridian_proto::v1::WatchKeySetRequest;
use meridian_raft::NodeId;
use tokio::sync::watch;

use crate::faults::injection::Injection;
use crate::peers::request_site::RequestSite;
use crate::routing::generation::CurrentGeneration;
use crate::routing::new_region::{NewRegion, RegionStarterSlot};
use crate::routing::stream_deadline::with_deadline;
use crate::serving::kms::NodeKms;

pub struct LocalRegion {
    site: RequestSite,
    /// `None` while a node does not run.
    nodes: BTreeMap<NodeId, Mutex<Option<NodeKms>>>,
    /// False while the region starts or is reset. Calls wait until then.
    is_ready: watch::Sender<bool>,
    generation: CurrentGeneration,
    starter: RegionStarterSlot,
}

impl LocalRegion {
    /// A region that is not ready, and none of whose nodes runs.
    pub fn new(
        site: RequestSite,
        nodes: &[NodeId],
        generation: &CurrentGeneration,
        starter: &RegionStarterSlot,
    ) -> LocalRegion {
        LocalRegion {
            site,
            nodes: nodes.iter().map(|id| (*id, Mutex::default())).collect(),
            is_ready: watch::Sender::new(false),
            generation: generation.clone(),
            starter: starter.clone(),
        }
    }

    /// Whether this process has the node, running or not.
    pub fn has(&self, node: NodeId) -> bool {
        self.nodes.contains_key(&node)
    }

    /// Notes that a node has started or stopped.
    pub fn set(&self, node: NodeId, kms: Option<NodeKms>) {
        if let Some(slot) = self.nodes.get(&node) {
            *lock(slot) = kms;
        }
    }

    /// Makes calls wait, or lets them go on.
    pub fn set_ready(&self, is_ready: bool) {
        self.is_ready.send_replace(is_ready);
    }

    pub async fn ready(&self) {
        // The sender lives as long as this value does.
        let _ = self.is_ready.subscribe().wait_for(|it| *it).await;
    }

    /// The node that answers the next request: the leader if one is known, since then neither a
    /// write nor a strong read has to be handed on. Of two that lead, the one in the earlier term
    /// has been replaced and does not know it.
    pub fn pick(&self) -> Option<NodeKms> {
        let mut leading = None;
        for slot in self.nodes.values() {
            let slot = lock(slot);
            if let Some(kms) = &*slot
                && let Some(term) = kms.node().leads_in_term()
                && leading.as_ref().is_none_or(|(newest, _)| *newest < term)
            {
                leading = Some((term, kms.clone()));
            }
        }
        let first = || self.nodes.values().find_map(|slot| lock(slot).clone());
        leading.map(|(_, kms)| kms).or_else(first)
    }

    /// One node, if it runs.
    pub fn node(&self, id: NodeId) -> Option<NodeKms> {
        lock(self.nodes.get(&id)?).clone()
    }

    /// Runs `choose` unless calls have to wait. No reset begins meanwhile.
    pub fn if_ready<T>(&self, choose: impl FnOnce() -> T) -> Option<T> {
        let is_ready = self.is_ready.borrow();
        is_ready.then(choose)
    }

    /// The same, but waits.
    pub async fn when_ready<T>(&self, choose: impl Fn() -> T) -> T {
        loop {
            if let Some(chosen) = self.if_ready(&choose) {
                return chosen;
            }
            self.ready().await;
        }
    }

    fn begin(
        &self,
        picked: Option<NodeKms>,
        caller: Caller,
        request: Request,
        injection: Injection,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'static, Result<Response, CallError>> {
        match picked {
            None => {
                self.rejected(&caller, &request, &CallError::NoLeader, &outcome);
                Box::pin(async { Err(CallError::NoLeader) })
            }
            Some(kms) => kms.begin_with(caller, request, injection, outcome),
        }
    }

    /// Explains and records a request to STS or IAM, or a stream, that finds no node running.
    fn report_down(&self, operation: &str, caller: &Caller, outcome: &OutcomeSlot) {
        let explained = self
            .site
            .explain_unserved(operation, CallError::NoLeader.request_end());
        if let Some(recorder) = self
            .generation
            .get()
            .recorder
            .filter(|_| !caller.is_lookup())
        {
            let request = (operation, caller.invocation.as_deref());
            let code = Some(CallError::NoLeader.code());
            recorder.other_request(&self.site.region, request, code, &explained);
        }
        outcome.set(explained);
    }

    /// As [`Kms::query`], with faults for this one call.
    pub async fn query_with(
        &self,
        caller: Caller,
        request: QueryRequest,
        injection: Injection,
        outcome: OutcomeSlot,
    ) -> Result<String, IamError> {
        let Some(kms) = self.when_ready(|| self.pick()).await else {
            self.report_down(request.action(), &caller, &outcome);
            return Err(IamError::unavailable("the region is down"));
        };
        kms.query_with(caller, request, injection, outcome).await
    }

    /// As [`Kms::watch_key_set`], with faults for this one stream, and a deadline in emulated time.
    pub async fn watch_with(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        injection: Injection,
        deadline: Option<BoxFuture<'static, ()>>,
        outcome: OutcomeSlot,
    ) -> Result<KeySetStates, CallError> {
        let picked = self.when_ready(|| self.pick()).await;
        let recorder = self.generation.get().recorder;
        let recorded = recorder
            .and_then(|it| it.begin_stream(&self.site.region, &caller, request.key_id(), &outcome));
        let opened = match picked {
            Some(kms) => {
                with_deadline(
                    kms.watch_with(caller, request, injection, outcome),
                    deadline,
                )
                .await
            }
            None => {
                self.report_down(WATCH_KEY_SET, &caller, &outcome);
                Err(CallError::NoLeader)
            }
        };
        let Some(recorded) = recorded else {
            return opened;
        };
        let states = opened.inspect_err(|error| recorded.add(Err(error)))?;
        Ok(states.inspect(move |it| recorded.add(it.as_ref())).boxed())
    }

    /// The nodes that run.
    pub fn running(&self) -> impl Iterator<Item = NodeId> {
        let nodes = self.nodes.iter();
        nodes.filter_map(|(id, slot)| lock(slot).is_some().then_some(*id))
    }

    /// As [`Kms::call`], with faults for this one call.
    pub fn call_with(
        &self,
        caller: Caller,
        request: Request,
        injection: Injection,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        let Some(picked) = self.if_ready(|| self.pick()) else {
            return Box::pin(async move {
                self.ready().await;
                self.call_with(caller, request, injection, outcome).await
            });
        };
        if let Request::ReplicateKey(replicate) = &request
            && let Some(to) = &replicate.replica_region
            && let Some(region) = NewRegion::of(to, &self.starter)
        {
            return Box::pin(async move {
                if let Some(kms) = &picked
                    && kms.lacks_region(&caller, &request).await
                {
                    // If it does not start, the call is refused as one to an unknown region.
                    let _ = region.start().await;
                }
                self.begin(picked, caller, request, injection, outcome)
                    .await
            });
        }
        self.begin(picked, caller, request, injection, outcome)
    }
}

impl Kms for LocalRegion {
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        self.call_with(caller, request, Injection::default(), outcome)
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        Box::pin(self.query_with(caller, request, Injection::default(), outcome))
    }

    fn rejected(
        &self,
        caller: &Caller,
        request: &Request,
        error: &CallError,
        outcome: &OutcomeSlot,
    ) {
        let explained = self
            .site
            .explain_unserved(request.operation().name(), error.request_end());
        if let Some(recorder) = self.generation.get().recorder {
            recorder.unserved(&self.site.region, (caller, request), error, &explained);
        }
        outcome.set(explained);
    }

    fn now_ms(&self) -> Option<i64> {
        self.pick()?.now_ms()
    }

    fn state(&self) -> Option<Arc<Region>> {
        self.pick()?.state()
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        Box::pin(self.watch_with(caller, request, Injection::default(), None, outcome))
    }
}

/// What is in a slot; a holder never panics half way.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
