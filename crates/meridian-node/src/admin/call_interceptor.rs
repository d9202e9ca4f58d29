//! Lets the harness act on a cluster beside the application under test: it sees each call before
//! the region does, and can add faults or make calls of its own.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use meridian_api::CallError;
use meridian_chaos::explain::ClusterFacts;
use meridian_chaos::{Effect, Fault};
use meridian_kms::{AccountId, Caller, KeyRef, Region, RegionName, Request, Response};
use meridian_proto::v1;
use meridian_proto::v1::chaos_server::Chaos as _;
use meridian_serving::Views as _;
use tonic::Status;

use crate::admin::chaos_service::ChaosService;
use crate::routing::all_regions::AllRegions;
use crate::routing::interception::{BeforeCall, OnMessage};
use crate::routing::new_region::NewRegion;
use crate::serving::operator;
use crate::time::emulated_clock::EmulatedClock;

/// How long a rotation may take that nothing holds up.
const ROTATED_WITHIN: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub struct CallInterceptor {
    regions: Arc<AllRegions>,
    chaos: ChaosService,
}

impl CallInterceptor {
    /// In a process that has all nodes of its cluster.
    pub(crate) fn new(chaos: ChaosService) -> CallInterceptor {
        CallInterceptor {
            regions: chaos.regions.clone(),
            chaos,
        }
    }

    pub fn clock(&self) -> &EmulatedClock {
        &self.chaos.faults.clock
    }

    /// Waits until all that is due by the emulated clock has happened, so that it may jump.
    pub fn finish_due_work(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let due_work = self.chaos.due_work();
            self.regions.retry_after_resets(|| due_work.finish()).await;
        })
    }

    /// The last known state of every region.
    pub fn all_states(&self) -> Vec<Arc<Region>> {
        let mut states = Vec::new();
        self.chaos
            .generation
            .states()
            .for_each_last_known(|it| states.push(it.clone()));
        states
    }

    /// The states that a read in a region may see: the newest, and one for each `stale` fault.
    pub fn visible_states(&self, region: &RegionName) -> Vec<Arc<Region>> {
        let Some(kms) = self.regions.local(region).and_then(|it| it.pick()) else {
            return Vec::new();
        };
        let (view, faults) = (&kms.node().view, self.chaos.faults.current());
        let here = faults.there_in(region.as_str(), self.clock().now_ms());
        let stale = here.filter_map(|fault| match &fault.effect {
            Effect::Stale(it) => Some(view.of_ms_ago(it.by_ms)),
            _ => None,
        });
        std::iter::once(view.newest()).chain(stale).collect()
    }

    /// Has all that chance decides about faults follow from this number.
    pub fn set_seed(&self, seed: u64) {
        self.chaos.faults.set_seed(seed);
    }

    /// Has this done before each call of a client. There can be only one.
    pub fn before_each_call(&self, before: BeforeCall, on_message: OnMessage) {
        self.regions.before_each_call(before, on_message);
    }

    /// Also intercepts a GetCallerIdentity that can have a race, which the port would answer itself.
    pub fn intercept_all_races(&self) {
        self.regions.finds_races.store(true, Ordering::Relaxed);
    }

    /// Makes a fault active, and returns once it is felt: nodes that it crashes are down.
    ///
    /// # Errors
    /// The cluster cannot have this fault.
    pub async fn add_fault(&self, fault: v1::Fault) -> Result<(), Status> {
        self.chaos.add(fault).await.map(drop)
    }

    /// The kinds of the active faults whose IDs pass the filter.
    pub fn active_fault_kinds(&self, filter: &dyn Fn(&str) -> bool) -> Vec<&'static str> {
        let faults = self.chaos.faults.current();
        let active = faults
            .iter(self.clock().now_ms())
            .filter(|it| filter(&it.id));
        active.map(|it| it.kind().name).collect()
    }

    /// Ends a fault, if it is active.
    ///
    /// # Errors
    /// As [`ChaosService::remove`].
    pub async fn remove_fault(&self, id: &str) -> Result<(), Status> {
        self.chaos.remove(id).await.map(drop)
    }

    /// Advances the clock of every region. Sessions stay valid.
    ///
    /// # Errors
    /// A region has no leader.
    pub async fn advance_clock(&self, seconds: u64) -> Result<(), Status> {
        let request = v1::AdvanceClockRequest {
            seconds,
            region: None,
            keep_sessions: true,
        };
        self.chaos
            .advance_clock(tonic::Request::new(request))
            .await
            .map(drop)
    }

    /// Starts a region of AWS, unless the cluster has it.
    ///
    /// # Errors
    /// It does not start.
    pub async fn start_region(&self, region: &RegionName) -> Result<(), CallError> {
        match NewRegion::of(region.as_str(), self.regions.starter()) {
            Some(new) => new.start().await.map(drop),
            None => Ok(()),
        }
    }

    /// Writes to the history that a fault begins which comes with single calls.
    pub fn scoped_fault_began(&self, fault: &Fault) {
        if let Some(recorder) = self.chaos.generation.get().recorder {
            recorder.fault_began(fault);
        }
    }

    /// The same for its end, after it came with so many calls.
    pub fn scoped_fault_ended(&self, fault: &Fault, calls: u64) {
        if let Some(recorder) = self.chaos.generation.get().recorder {
            recorder.fault_ended(&fault.id, calls);
        }
    }

    /// Has the history record the waits of clients, until [`CallInterceptor::end_run`].
    pub fn begin_run(&self) {
        if let Some(recorder) = self.chaos.generation.get().recorder {
            recorder.begin_run(self.chaos.faults.clone());
        }
    }

    pub fn end_run(&self) {
        if let Some(recorder) = self.chaos.generation.get().recorder {
            recorder.end_run();
        }
    }

    /// The faults and the states of all regions now.
    pub fn facts(&self) -> ClusterFacts {
        ClusterFacts::at(
            self.clock().now_ms(),
            self.chaos.faults.current(),
            self.all_states(),
        )
    }

    /// The current state of a region, if one of its nodes runs.
    pub fn state_of(&self, region: &RegionName) -> Option<Arc<Region>> {
        Some(self.regions.local(region)?.pick()?.node().view.applied())
    }

    /// The state at a region's leader. Another node may be behind, or still replay its log.
    pub fn leader_state_of(&self, region: &RegionName) -> Option<Arc<Region>> {
        let kms = self.regions.local(region)?.pick()?;
        kms.node()
            .leads_in_term()
            .map(|_| kms.node().view.applied())
    }

    /// Calls a region as a seed file does, whatever the key's policy says.
    ///
    /// # Errors
    /// As [`meridian_api::Kms::call`].
    pub async fn call_as_operator(
        &self,
        region: &RegionName,
        account: AccountId,
        request: Request,
    ) -> Result<Response, CallError> {
        let kms = self.regions.local(region).and_then(|it| it.pick());
        operator::call(&kms.ok_or(CallError::NoLeader)?, account, request, &|| None).await
    }

    /// Calls a region as the root user of an account. A history says that it was no client. A
    /// rotation takes no time, and is over when this returns.
    ///
    /// # Errors
    /// As [`meridian_api::Kms::call`].
    pub async fn call(
        &self,
        region: &RegionName,
        account: AccountId,
        request: Request,
    ) -> Result<Response, CallError> {
        let kms = self.regions.local(region).and_then(|it| it.pick());
        let kms = kms.ok_or(CallError::NoLeader)?;
        if let Request::RotateKeyOnDemand(asked) = &request {
            let id = asked.key_id.as_deref().and_then(|id| id.parse().ok());
            let key = id.map(|id| KeyRef { account, id });
            let answer = operator::call(&kms, account, request, &|| None).await?;
            let is_over = |region: &Arc<Region>| key.is_none_or(|key| has_rotated(region, &key));
            let mut views = kms.node().view.follow();
            // It goes on by itself where another region is late.
            // real time: waits for commits.
            let _ = tokio::time::timeout(ROTATED_WITHIN, views.wait_for(is_over)).await;
            return Ok(answer);
        }
        let partition = region.partition();
        let caller = Caller {
            account,
            principal: format!("arn:{partition}:iam::{account}:root"),
            request_id: uuid::Uuid::new_v4().to_string(),
            invocation: Some(meridian_judge::call::BYSTANDER.into()),
            client: Default::default(),
            issued: None,
        };
        kms.begin(caller, request).await
    }
}

/// Whether no rotation of a key runs, and the other regions know the last one.
fn has_rotated(region: &Region, key: &KeyRef) -> bool {
    let rotates = region
        .key(key)
        .is_some_and(|key| key.shared.rotation.is_some());
    !rotates && region.behind_with(key).next().is_none()
}
