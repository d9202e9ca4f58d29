//! Somebody else who uses a cluster beside the clients under test: sees each of their calls before
//! the region gets it, and can do something first.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use meridian_api::{AuditContext, CallError, Kms};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{AccountId, Caller, KeyRef, Operation, Region, RegionName, Request, Response};
use meridian_proto::v1;
use meridian_proto::v1::KeySetState;
use tonic::Status;

use crate::faults::chaos_service::ChaosService;
use crate::recorder::request_facts::key_of;
use crate::serving::operator;
use crate::start::all_regions::{AllRegions, LocalRegion};
use crate::start::process::Process;

/// How long a rotation may take that nothing holds up.
const ROTATED_WITHIN: Duration = Duration::from_secs(1);

/// A client's call that a region is about to get.
#[derive(Clone, Debug)]
pub struct ArrivingCall {
    /// The called region.
    pub region: RegionName,
    /// What is asked for.
    pub operation: Operation,
    /// The key that it is about, as the region finds it.
    pub key: Option<KeyRef>,
    /// What the SDKs of AWS call the request and each of its retries.
    pub invocation: Option<String>,
}

/// What is done before a region gets a call.
pub type BeforeCall = Arc<dyn Fn(ArrivingCall) -> BoxFuture<'static, ()> + Send + Sync>;

#[derive(Clone)]
pub struct Bystander {
    regions: Arc<AllRegions>,
    chaos: ChaosService,
}

impl Bystander {
    /// In a process that has all nodes of its cluster.
    pub(crate) fn new(process: &Process) -> Bystander {
        Bystander {
            regions: process.regions.clone(),
            chaos: process.chaos(true),
        }
    }

    /// Has all that chance decides about faults follow from this number.
    pub fn set_seed(&self, seed: u64) {
        self.chaos.faults.set_seed(seed);
    }

    /// Has this done before each call of a client. There can be only one.
    pub fn before_each_call(&self, before: BeforeCall) {
        self.regions.before_each_call(before);
    }

    /// Makes a fault active, and returns once it is felt: nodes that it crashes are down.
    ///
    /// # Errors
    /// The cluster cannot have this fault.
    pub async fn add_fault(&self, fault: v1::Fault) -> Result<(), Status> {
        self.chaos.add(fault).await.map(drop)
    }

    /// Calls a region as the root user of an account. A history says that it was no client. A
    /// rotation takes no time, and is over when this returns.
    ///
    /// # Errors
    /// As [`Kms::call`].
    pub async fn call(
        &self,
        region: &RegionName,
        account: AccountId,
        request: Request,
    ) -> Result<Response, CallError> {
        let node = self.regions.local(region).and_then(|it| it.pick());
        let node = node.ok_or(CallError::NoLeader)?;
        if let Request::RotateKeyOnDemand(asked) = &request {
            let id = asked.key_id.as_deref().and_then(|id| id.parse().ok());
            let key = id.map(|id| KeyRef { account, id });
            let answer = operator::call(&node, account, request, &|| None).await?;
            let is_over = |region: &Arc<Region>| key.is_none_or(|key| has_rotated(region, &key));
            let mut views = node.core().view.follow();
            // It goes on by itself where another region is late.
            let _ = tokio::time::timeout(ROTATED_WITHIN, views.wait_for(is_over)).await;
            return Ok(answer);
        }
        let partition = region.partition();
        let caller = Caller {
            account,
            principal: format!("arn:{partition}:iam::{account}:root"),
            request_id: uuid::Uuid::new_v4().to_string(),
            invocation: Some(meridian_judge::call::BYSTANDER.into()),
            issued: None,
        };
        node.begin(caller, request).await
    }
}

/// Whether no rotation of a key runs, and the other regions know the last one.
fn has_rotated(region: &Region, key: &KeyRef) -> bool {
    let rotates = region
        .key(key)
        .is_some_and(|key| key.shared.rotation.is_some());
    !rotates && region.behind_with(key).next().is_none()
}

/// A region whose calls are seen by a bystander first.
pub struct WatchedRegion {
    pub name: RegionName,
    pub region: Arc<LocalRegion>,
    pub before: BeforeCall,
}

impl Kms for WatchedRegion {
    fn call(&self, caller: Caller, request: Request) -> BoxFuture<'_, Result<Response, CallError>> {
        let view = self.region.pick().map(|node| node.core().view.applied());
        let arriving = ArrivingCall {
            region: self.name.clone(),
            operation: request.operation(),
            key: view.and_then(|view| key_of(&caller, &request, &view)),
            invocation: caller.invocation.clone(),
        };
        Box::pin(async move {
            (self.before)(arriving).await;
            self.region.call(caller, request).await
        })
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        self.region.query(caller, request)
    }

    fn now_ms(&self) -> Option<i64> {
        self.region.now_ms()
    }

    fn seen(&self, caller: &Caller, request: &Request) -> AuditContext {
        self.region.seen(caller, request)
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        key_id: String,
    ) -> BoxStream<'static, Result<KeySetState, CallError>> {
        self.region.watch_key_set(caller, key_id)
    }
}
