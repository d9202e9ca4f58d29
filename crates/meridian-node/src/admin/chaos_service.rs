//! `meridian.v1.Chaos`: faults and time for the whole cluster. A call reaches
//! every node by its peer address, which no fault cuts.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use meridian_chaos::{At, Effect, Fault, Faults, Nodes, Profile, Service, with_alias_prefix};
use meridian_kms::{RegionName, Timestamp};
use meridian_proto::v1::chaos_server::Chaos;
use meridian_proto::{Encoded, v1};
use prost::Message as _;
use tonic::{Request, Response, Status};

use crate::admin::due_work::DueWork;
use crate::admin::skip_time::skip_time;
use crate::admin::verdict::judge;
use crate::faults::active_faults::ActiveFaults;
use crate::members::survey::wait_for_leader;
use crate::peers::directory::Directory;
use crate::peers::fault_sync::FaultSync;
use crate::peers::leaders::Leaders;
use crate::routing::all_regions::AllRegions;
use crate::routing::generation::CurrentGeneration;
use crate::routing::new_region::NewRegion;
use crate::serving::reset::INTERRUPTED;
use crate::topology::addresses::RegionAddresses;

/// How long to wait until a crashed node has stopped, or has restarted.
const CRASH_TIMEOUT: Duration = Duration::from_secs(10);

/// How long to wait until the regions agree, by default.
const REST_TIMEOUT: Duration = Duration::from_secs(30);

/// The end of the year 9989, in milliseconds since the Unix epoch. Dates some years after it can
/// still be written with four digits.
const CLOCK_MS_MAX: i64 = 253_086_767_999_999;

/// The administrative service of a front door.
#[derive(Clone)]
pub struct ChaosService {
    /// Every node.
    pub directory: Arc<Directory>,
    /// The regions with the nodes of this process, which obey its faults.
    pub regions: Arc<AllRegions>,
    /// The active faults of this process.
    pub faults: ActiveFaults,
    /// Whether faults may be injected and time may be moved.
    pub allowed: bool,
    /// Has the recorder, if a history is written.
    pub generation: CurrentGeneration,
}

/// For a message that quotes the request.
fn invalid_argument(why: String) -> Status {
    Status::invalid_argument(meridian_api::grpc_message(&why))
}

async fn poll_while(is_pending: impl Fn() -> bool, verb: &str) {
    let done = async {
        while is_pending() {
            // real time: polls for a node that is stopping or starting.
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    // real time: a node may fail to stop or to start.
    if tokio::time::timeout(CRASH_TIMEOUT, done).await.is_err() {
        tracing::warn!("timed out waiting for a crashed node to {verb}");
    }
}

impl ChaosService {
    fn check_allowed(&self) -> Result<(), Status> {
        if self.allowed {
            return Ok(());
        }
        Err(Status::permission_denied(
            "fault injection is disabled on this cluster: set allow_chaos = true in the node \
             configuration",
        ))
    }

    pub(crate) fn due_work(&self) -> DueWork {
        DueWork {
            directory: self.directory.clone(),
            regions: self.regions.clone(),
            faults: self.faults.clone(),
        }
    }

    /// Goes on if the client disconnects, so that all of the time passes.
    fn skip(&self, ms: u64) -> BoxFuture<'static, Result<v1::SkipTimeResponse, Status>> {
        let service = self.clone();
        let skipping = tokio::spawn(async move {
            service.check_allowed()?;
            let clock = &service.faults.clock;
            let _lock = clock.lock_for_skip().await;
            let mut offset_ms = 0;
            let states = service.generation.states();
            states.for_each_last_known(|it| offset_ms = offset_ms.max(it.clock_offset_ms()));
            if (clock.now_ms() + offset_ms).saturating_add_unsigned(ms) > CLOCK_MS_MAX {
                return Err(Status::invalid_argument(
                    "cannot skip time past the year 9989",
                ));
            }
            let skipped = service
                .regions
                .between_resets(skip_time(service.due_work(), ms));
            skipped
                .await
                .ok_or_else(|| Status::unavailable(INTERRUPTED))
        });
        Box::pin(async {
            skipping
                .await
                .map_err(|it| Status::internal(it.to_string()))?
        })
    }

    pub fn sync(&self) -> FaultSync {
        let all = self.directory.all();
        let nodes = all.iter().flat_map(RegionAddresses::each);
        let others = nodes.filter(|(region, it)| !self.regions.has(region, it.id));
        FaultSync {
            directory: self.directory.clone(),
            faults: self.faults.clone(),
            peers: others.map(|(_, it)| it.peer_address.clone()).collect(),
        }
    }

    /// Changes the faults, and sends all of them to the nodes of other processes.
    async fn change<T>(&self, change: impl FnOnce(&mut Faults) -> T) -> Result<T, Status> {
        self.check_allowed()?;
        self.regions.ready().await;
        let changed = self.faults.change(change);
        if let Some(recorder) = self.generation.get().recorder {
            // Now, so that the history has a fault before the request that triggered it.
            recorder.write_faults(&self.faults);
        }
        self.due_work().keep_stale_views().await;
        self.sync().send().await;
        Ok(changed)
    }

    /// Makes a fault active, and returns its ID once the nodes that it crashes are down. A region of
    /// AWS that it names is started first, if the cluster starts regions on first use.
    ///
    /// # Errors
    /// Chaos is not allowed, or the cluster cannot have this fault.
    pub async fn add(&self, fault: v1::Fault) -> Result<String, Status> {
        let ids = |it: &RegionAddresses| {
            let nodes = it.nodes.iter().map(|node| node.id);
            (it.region.to_string(), nodes.collect())
        };
        let new_regions = self.new_regions(&fault);
        let mut nodes: Nodes = self.directory.all().iter().map(ids).collect();
        for (name, region) in &new_regions {
            nodes.insert(name.clone(), region.node_ids().collect());
        }
        let id = uuid::Uuid::new_v4().simple().to_string()[..8].to_owned();
        let fault = Fault::checked(fault, &nodes, id, self.faults.clock.now_ms());
        let mut fault = fault.map_err(|error| invalid_argument(error.to_string()))?;
        if fault.kind().simulated {
            let name = fault.kind().effect;
            let why = format!(
                "the fault {name} is only available in a simulated cluster: use `meridian \
                 simulate`"
            );
            return Err(Status::invalid_argument(why));
        }
        let home = self.directory.home();
        if fault.service() == Service::Iam && fault.region() != Some(home.as_str()) {
            let why = format!("the fault can never apply: {home} serves all IAM requests");
            return Err(Status::invalid_argument(why));
        }
        for (name, region) in &new_regions {
            self.check_allowed()?;
            let failed =
                |_| Status::internal(format!("{name} failed to start; see the cluster's log"));
            region.start().await.map_err(failed)?;
        }
        if let Some(region) = fault.leader_region() {
            self.check_allowed()?;
            let leader = wait_for_leader(&self.directory, region).await;
            let resolved = fault.resolve_leader(leader);
            resolved.map_err(|error| invalid_argument(error.to_string()))?;
        }
        let id = fault.id.clone();
        if let (At::Keys(keys), Effect::ExpireMaterial(())) = (&fault.at, &fault.effect) {
            self.check_allowed()?;
            let key_id = with_alias_prefix(keys.key_id.as_deref().unwrap_or_default());
            let material = keys.key_material_id.as_deref();
            let leaders = self.leaders();
            leaders
                .expire(&keys.region, &key_id, material, fault.to_proto(0))
                .await?;
            self.faults.happened(&fault);
            return Ok(id);
        }
        let is_condition = fault.is_condition();
        let added =
            self.change(|faults| faults.add_within_limit(fault, self.faults.clock.now_ms()));
        let added = added.await?;
        added.map_err(|error| Status::resource_exhausted(error.to_string()))?;
        if is_condition {
            self.wait_for_crashes().await;
        }
        Ok(id)
    }

    /// Waits until the crashed nodes of this process serve no more requests.
    async fn wait_for_crashes(&self) {
        let runs_a_crashed_node = || {
            self.regions.here().iter().any(|(name, region)| {
                let is_down = |node| self.faults.condition(name.as_str(), node).down;
                region.running().any(is_down)
            })
        };
        poll_while(runs_a_crashed_node, "stop").await;
    }

    /// Ends faults, and waits until the nodes of this process that they had crashed take requests.
    async fn heal<T>(&self, change: impl FnOnce(&mut Faults) -> T) -> Result<T, Status> {
        let mut crashed = Vec::new();
        for (name, region) in self.regions.here() {
            let ids = self
                .directory
                .nodes(&name)
                .iter()
                .map(|it| it.id)
                .collect::<Vec<_>>();
            for id in ids {
                if region.has(id) && self.faults.condition(name.as_str(), id).down {
                    crashed.push((name.clone(), region.clone(), id));
                }
            }
        }
        let changed = self.change(change).await?;
        let is_restarting = || {
            crashed.iter().any(|(name, region, id)| {
                region.node(*id).is_none() && self.faults.condition(name.as_str(), *id).can_start()
            })
        };
        poll_while(is_restarting, "restart").await;
        Ok(changed)
    }

    /// The regions that a fault names and that would start on first use.
    fn new_regions(&self, fault: &v1::Fault) -> Vec<(String, NewRegion)> {
        let Ok(fault) = Fault::from_proto(fault.clone(), String::new(), 0) else {
            return Vec::new();
        };
        let ends = fault.link().into_iter().flat_map(|it| [&*it.from, &*it.to]);
        let new = |name: &str| Some((name.into(), NewRegion::of(name, self.regions.starter())?));
        ends.chain(fault.region()).filter_map(new).collect()
    }

    /// Ends one fault, and returns it if it was active.
    ///
    /// # Errors
    /// Chaos is not allowed.
    pub async fn remove(&self, id: &str) -> Result<Option<v1::Fault>, Status> {
        self.heal(|faults| {
            let now = self.faults.clock.now_ms();
            let active = faults.get(id).filter(|it| !it.has_ended(now));
            let active = active.map(|it| it.to_proto(now));
            faults.remove(id);
            active
        })
        .await
    }

    /// Ends all faults, and returns those that were active.
    ///
    /// # Errors
    /// Chaos is not allowed.
    pub async fn clear(&self) -> Result<Vec<v1::Fault>, Status> {
        self.heal(|faults| {
            let active = faults.to_proto(self.faults.clock.now_ms());
            faults.clear();
            active
        })
        .await
    }

    /// Replaces the faults of the last profile by those of this one.
    ///
    /// # Errors
    /// Chaos is not allowed, or there is no such profile.
    pub async fn set_profile(&self, name: &str) -> Result<v1::ListFaultsResponse, Status> {
        let profile = Profile::from_name(name).ok_or_else(|| {
            let names = Profile::ALL.map(Profile::name).join(", ");
            invalid_argument(format!("unknown profile {name:?}: use one of {names}"))
        })?;
        let names = self.directory.names();
        let regions: Vec<String> = names.iter().map(ToString::to_string).collect();
        self.change(|faults| faults.set_profile(profile, &regions))
            .await?;
        Ok(self.list())
    }

    /// The faults that have not ended.
    pub fn list(&self) -> v1::ListFaultsResponse {
        let (now, faults) = (self.faults.clock.now_ms(), self.faults.current());
        v1::ListFaultsResponse {
            faults: faults.to_proto(now),
            fired: self.faults.fired(),
        }
    }

    /// Judges what the cluster has recorded so far.
    ///
    /// # Errors
    /// Nobody records, or the history cannot be read.
    pub async fn verdict(&self, wait_ms: Option<u64>) -> Result<v1::Verdict, Status> {
        self.regions
            .retry_after_resets(|| self.judge_history(wait_ms))
            .await
    }

    async fn judge_history(&self, wait_ms: Option<u64>) -> Result<v1::Verdict, Status> {
        let recorder = self.generation.get().recorder;
        let recorder = recorder.filter(|it| !it.is_part()).ok_or_else(|| {
            Status::failed_precondition(
                "this cluster is not recording a history: start it with `meridian up --record \
                 FILE`",
            )
        })?;
        let patience = wait_ms.map_or(REST_TIMEOUT, Duration::from_millis);
        let verdict = judge(&recorder, &self.regions, &self.faults, patience).await;
        let verdict = verdict.map_err(|error| Status::internal(format!("{error:#}")))?;
        Ok(verdict.to_proto())
    }

    /// Serves the gRPC method AddFault for clients of every release. The generated server would
    /// decode the request by the current schema only.
    pub async fn serve_add_fault(
        self,
        request: axum::extract::Request,
    ) -> axum::response::Response {
        let add = tower::service_fn(move |request: Request<Bytes>| {
            let chaos = self.clone();
            async move {
                let fault = meridian_compat::fault::from_add_request(request.get_ref());
                let id = chaos.add(fault.map_err(invalid_argument)?).await?;
                let response = v1::AddFaultResponse { id }.encode_to_vec();
                Ok(Response::new(Bytes::from(response)))
            }
        });
        let response = tonic::server::Grpc::new(Encoded).unary(add, request).await;
        response.map(axum::body::Body::new)
    }

    fn leaders(&self) -> Leaders<'_> {
        Leaders(&self.directory)
    }

    async fn advance_all(
        &self,
        names: &[RegionName],
        ms: i64,
        keep_sessions: bool,
    ) -> Result<Vec<v1::RegionTime>, Status> {
        let leaders = self.leaders();
        let advance = || {
            futures::future::join_all(
                names
                    .iter()
                    .map(|it| leaders.advance(it, ms, keep_sessions)),
            )
        };
        let moved = match ms {
            0 => Some(self.regions.retry_after_resets(advance).await),
            _ => self.regions.between_resets(advance()).await,
        };
        let moved = moved.ok_or_else(|| Status::unavailable(INTERRUPTED))?;
        let mut times = Vec::new();
        for (name, moved) in names.iter().zip(moved) {
            let now = moved.map_err(|status| {
                Status::new(
                    status.code(),
                    format!("region {name}: {}", status.message()),
                )
            })?;
            times.push(v1::RegionTime {
                region: name.to_string(),
                now: Some(now.to_proto()),
            });
        }
        Ok(times)
    }
}

#[tonic::async_trait]
impl Chaos for ChaosService {
    async fn add_fault(
        &self,
        request: Request<v1::AddFaultRequest>,
    ) -> Result<Response<v1::AddFaultResponse>, Status> {
        let fault = request.into_inner().fault.unwrap_or_default();
        let id = self.add(fault).await?;
        Ok(Response::new(v1::AddFaultResponse { id }))
    }

    async fn remove_fault(
        &self,
        request: Request<v1::RemoveFaultRequest>,
    ) -> Result<Response<v1::RemoveFaultResponse>, Status> {
        let id = request.into_inner().id;
        let fault = self.remove(&id).await?;
        Ok(Response::new(v1::RemoveFaultResponse { fault }))
    }

    async fn clear_faults(
        &self,
        _: Request<v1::ClearFaultsRequest>,
    ) -> Result<Response<v1::ClearFaultsResponse>, Status> {
        let faults = self.clear().await?;
        Ok(Response::new(v1::ClearFaultsResponse { faults }))
    }

    async fn list_faults(
        &self,
        _: Request<v1::ListFaultsRequest>,
    ) -> Result<Response<v1::ListFaultsResponse>, Status> {
        Ok(Response::new(self.list()))
    }

    type WatchFaultsStream = BoxStream<'static, Result<v1::ListFaultsResponse, Status>>;

    async fn watch_faults(
        &self,
        _: Request<v1::WatchFaultsRequest>,
    ) -> Result<Response<Self::WatchFaultsStream>, Status> {
        let service = self.clone();
        let lists = futures::stream::unfold(None, move |shown: Option<Vec<String>>| {
            let service = service.clone();
            async move {
                // The list also changes when a fault ends by itself.
                let ids = |set: &Faults, now| -> Vec<String> {
                    set.iter(now).map(|fault| fault.id.clone()).collect()
                };
                let changed = |set: &Faults, now| shown.as_ref() != Some(&ids(set, now));
                service.faults.until(changed).await;
                let shown = ids(&service.faults.current(), service.faults.clock.now_ms());
                Some((Ok(service.list()), Some(shown)))
            }
        });
        Ok(Response::new(lists.boxed()))
    }

    async fn set_profile(
        &self,
        request: Request<v1::SetProfileRequest>,
    ) -> Result<Response<v1::ListFaultsResponse>, Status> {
        let name = request.into_inner().name;
        Ok(Response::new(ChaosService::set_profile(self, &name).await?))
    }

    async fn get_verdict(
        &self,
        request: Request<v1::GetVerdictRequest>,
    ) -> Result<Response<v1::Verdict>, Status> {
        let wait_ms = request.into_inner().wait_ms;
        Ok(Response::new(self.verdict(wait_ms).await?))
    }

    async fn advance_clock(
        &self,
        request: Request<v1::AdvanceClockRequest>,
    ) -> Result<Response<v1::AdvanceClockResponse>, Status> {
        self.check_allowed()?;
        let v1::AdvanceClockRequest {
            seconds,
            region,
            keep_sessions,
        } = request.into_inner();
        let mut names = self.directory.names();
        if let Some(region) = region {
            let known: Vec<&str> = names.iter().map(RegionName::as_str).collect();
            let known = known.join(", ");
            names.retain(|name| name.as_str() == region);
            if names.is_empty() {
                let why =
                    format!("{region:?} is not a region of this cluster; its regions are {known}");
                return Err(invalid_argument(why));
            }
        }
        let ms = i64::try_from(seconds.saturating_mul(1000))
            .map_err(|_| Status::invalid_argument("cannot advance the clock past the year 9989"))?;
        let farthest = self.advance_all(&names, 0, false).await?;
        let farthest = farthest.iter().filter_map(|it| it.now.as_ref());
        let farthest = farthest.map(|now| Timestamp::from_proto(now).0).max();
        if farthest.is_some_and(|now_ms| now_ms.saturating_add(ms) > CLOCK_MS_MAX) {
            let why = "cannot advance the clock past the year 9989";
            return Err(Status::invalid_argument(why));
        }
        let regions = self.advance_all(&names, ms, keep_sessions).await?;
        Ok(Response::new(v1::AdvanceClockResponse {
            regions,
            sessions_kept: keep_sessions.then_some(true),
        }))
    }

    async fn skip_time(
        &self,
        request: Request<v1::SkipTimeRequest>,
    ) -> Result<Response<v1::SkipTimeResponse>, Status> {
        self.skip(request.get_ref().milliseconds)
            .await
            .map(Response::new)
    }

    async fn get_clock(
        &self,
        _: Request<v1::GetClockRequest>,
    ) -> Result<Response<v1::GetClockResponse>, Status> {
        let regions = self.advance_all(&self.directory.names(), 0, false).await?;
        Ok(Response::new(v1::GetClockResponse { regions }))
    }
}
