//! A whole cluster in one process: real nodes, each with a configuration as if it had its process
//! to itself. They talk to each other through the memory, so that nobody else can.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::future::BoxFuture;
use meridian_api::Scope;
use meridian_crypto::ClusterSecret;
use meridian_proto::v1::RoleSession;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tonic::Status;

use crate::admin::call_interceptor::CallInterceptor;
use crate::admin::chaos_service::ChaosService;
use crate::admin::cluster_control::ClusterControl as _;
use crate::admin::verdict::{Verdict, judge};
use crate::disk::ownership::{claim_nodes, regions_in};
use crate::peers::listener::bind;
use crate::peers::network::Network;
use crate::process::shared::{Process, ProcessParts};
use crate::process::supervisor::{NewNode, RunningNodes, STATES, lock_data, upgrade};
use crate::routing::new_region::StartRegion;
use crate::secrets::cluster_secrets::ClusterSecrets;
use crate::snapshot::Snapshot;
use crate::up::lifecycle::{Lifecycle, ResetHook};
use crate::up::options::UpOptions;
use crate::up::ports::{RegionPlace, bind_region};
use crate::up::region_starter::RegionStarter;
use crate::up::{initial_state, origin};

/// A cluster that runs in this process.
pub struct RunningCluster {
    front_door: SocketAddr,
    regions: Vec<RegionPlace>,
    nodes: Arc<RunningNodes>,
    lifecycle: Arc<Lifecycle>,
    /// The task that finishes the start after seeding, and whether it has.
    starting: JoinSet<()>,
    has_started: watch::Receiver<bool>,
    _region_starter: Option<Arc<dyn StartRegion>>,
}

impl RunningCluster {
    /// Starts every node. Returns once all of them listen; leaders follow.
    ///
    /// Boxed, as all that a program awaits of this crate: the whole cluster is then compiled
    /// here, and not again with every program.
    pub fn start(options: UpOptions) -> BoxFuture<'static, anyhow::Result<RunningCluster>> {
        Box::pin(RunningCluster::start_all(options))
    }

    async fn start_all(mut options: UpOptions) -> anyhow::Result<RunningCluster> {
        let data_lock = match options.data_lock.take() {
            None => lock_data(options.data_dir.clone()).await?,
            held => held,
        };
        let (mut pending, mut has_data) = (None, false);
        if let Some(data_dir) = &options.data_dir {
            let directory = data_dir.clone();
            upgrade(move || meridian_compat::data::upgrade_cluster(&directory)).await?;
            pending = initial_state::pending(data_dir)?.map(Arc::new);
            let there = regions_in(data_dir);
            let there = there.with_context(|| format!("reading {}", data_dir.display()))?;
            has_data = pending.is_some() || !there.is_empty();
        }
        let restored = options.settings.from.clone().or(pending);
        if let Some(snapshot) = &restored {
            options.add_regions_of(snapshot);
        }
        if let Some(snapshot) = &options.settings.from {
            options.check_snapshot(snapshot, has_data)?;
        }
        let seed = options.read_seed()?;
        options.check(seed.as_ref())?;
        let data_dir = options.data_dir.as_deref();
        let secrets = match (&options.settings.from, &options.cluster_secret) {
            (Some(snapshot), _) => snapshot.open_secrets(data_dir, &options.regions)?,
            (None, Some(secret)) if data_dir.is_none() => {
                ClusterSecrets::in_memory(secret, &options.regions)
            }
            (None, _) => ClusterSecrets::open(data_dir, &options.regions)?,
        };
        let front = bind(&options.settings.address().to_string()).await?;
        let (mut regions, mut listeners) = (Vec::new(), Vec::new());
        for (at, name) in (0..).zip(&options.regions) {
            let nodes = options.nodes_per_region;
            let (place, bound) = bind_region(&options.settings.address(), at, name, nodes).await?;
            regions.push(place);
            listeners.push(bound);
        }
        let (mut configs, mut ports, mut bound) = (Vec::new(), Vec::new(), Vec::new());
        for (region, listeners) in regions.iter().zip(listeners) {
            let nodes = region.nodes.iter();
            configs.extend(nodes.map(|node| options.node_config(&region.name, node)));
            bound.extend(listeners.nodes);
            ports.push((region.name.to_string(), listeners.region));
        }
        let parts = ProcessParts {
            regions: regions.iter().map(RegionPlace::addresses).collect(),
            network: Network::in_memory(),
            secrets,
            seed,
            states_dir: options.data_dir.as_ref().map(|it| it.join(STATES)),
            spare_wrapping_keys: data_dir
                .is_none()
                .then(|| options.settings.spare_wrapping_keys.clone()),
        };
        let process = Process::new(&configs, options.settings.clone(), parts)?;
        if let (Some(audit), None) = (&process.audit, data_dir) {
            // Other clusters may append to the same files, and have the same Raft indexes.
            audit.reset();
        }
        if let Some(data_dir) = data_dir {
            if !has_data {
                let snapshot = options.settings.from.as_ref().map(|it| it.states());
                origin::create(&process, data_dir, snapshot).await?;
            }
            if let Some(snapshot) = &options.settings.from {
                initial_state::commit(&process, data_dir, &snapshot.states()).await?;
            }
            for region in &regions {
                claim_nodes(
                    &data_dir.join(region.name.as_str()),
                    options.nodes_per_region,
                )?;
            }
        }
        let mut nodes = NewNode::listen_all(&process, configs.clone(), bound).await?;
        if let Some(snapshot) = &restored {
            let memories =
                initial_state::store(&process, data_dir, configs, &snapshot.states()).await?;
            for (node, memory) in nodes.iter_mut().zip(memories) {
                node.memory = memory;
            }
        }
        let seed = process.seeding.seed();
        let nodes = Arc::new(RunningNodes::start(process, nodes, data_lock).await?);
        let lifecycle = Lifecycle::new(options.clone(), nodes.clone(), seed, has_data);
        let finishing = lifecycle.clone().finish_start().await;
        let (mut starting, (started, has_started)) = (JoinSet::new(), watch::channel(false));
        starting.spawn(async move {
            finishing.await;
            started.send_replace(true);
        });
        let region_starter = options
            .founds_regions
            .then(|| RegionStarter::install(options, nodes.clone()));
        for (region, listener) in ports {
            nodes.serve(listener, Scope::Region(region));
        }
        let front_door = front.local_addr()?;
        nodes.serve(front, Scope::Cluster);
        Ok(RunningCluster {
            front_door,
            regions,
            nodes,
            lifecycle,
            starting,
            has_started,
            _region_starter: region_starter,
        })
    }

    /// The address for all regions.
    pub fn front_door(&self) -> SocketAddr {
        self.front_door
    }

    /// Pauses or resumes the request quotas, if it has any.
    pub fn set_quotas_paused(&self, is_paused: bool) {
        if let Some(throttle) = &self.nodes.process.access.throttle {
            throttle.set_paused(is_paused);
        }
    }

    /// Whether any credentials do.
    pub fn is_open(&self) -> bool {
        !self.nodes.process.access.is_enforced()
    }

    /// Where everything is that there was from the start.
    pub fn regions(&self) -> &[RegionPlace] {
        &self.regions
    }

    /// Waits until every region has a leader.
    pub async fn wait_until_healthy(&self, timeout: Duration) -> anyhow::Result<()> {
        let all_lead = async {
            for (_, region) in self.nodes.process.regions.here() {
                while !region.pick().is_some_and(|kms| kms.node().is_leader()) {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }
        };
        tokio::time::timeout(timeout, all_lead)
            .await
            .context("timed out waiting for every region to elect a leader")
    }

    /// Faults and time, for whoever has started the cluster.
    pub fn chaos(&self) -> ChaosService {
        self.nodes.process.chaos(true)
    }

    /// A session of a role for whoever has started the cluster, so it has all cluster permissions.
    ///
    /// # Errors
    /// There is not exactly one role with this name or ARN.
    pub fn create_role_session<'a>(
        &'a self,
        role: &'a str,
    ) -> BoxFuture<'a, Result<RoleSession, Status>> {
        Box::pin(self.nodes.process.iam.create_role_session(role, true))
    }

    /// For [`UpOptions::cluster_secret`].
    pub fn cluster_secret(&self) -> ClusterSecret {
        self.nodes.process.secrets.cluster()
    }

    /// Lets the harness see and affect the calls of clients.
    pub fn interceptor(&self) -> CallInterceptor {
        CallInterceptor::new(self.chaos())
    }

    /// The earlier name of [`RunningCluster::interceptor`].
    pub fn bystander(&self) -> CallInterceptor {
        self.interceptor()
    }

    /// Waits until every region has its keys of the seed. Gives how many keys the seed has.
    ///
    /// # Errors
    /// A key exists with other properties, or a region refuses it.
    pub fn wait_until_seeded(&self) -> BoxFuture<'_, anyhow::Result<usize>> {
        Box::pin(async {
            let keys = self.nodes.process.seeding.done().await?;
            let mut has_started = self.has_started.clone();
            has_started.wait_for(|it| *it).await?;
            Ok(keys)
        })
    }

    /// Returns the cluster to its seed, or to the snapshot that it started from. Done when every
    /// region has a leader and the hooks have run.
    ///
    /// # Errors
    /// It has a data directory and no [`UpOptions::allow_reset`], or a node does not start.
    pub fn reset(&self) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async { self.lifecycle.clone().reset().await.map(drop) })
    }

    /// Makes resets return to this snapshot. The cluster must have started from one with the same
    /// regions and secrets.
    pub fn set_origin(&self, snapshot: &Snapshot) {
        self.lifecycle.set_origin(snapshot);
    }

    /// Adds a hook that is awaited at the end of each reset, before the reset is answered. It may
    /// call the cluster and add faults, but must not reset it.
    pub fn after_reset(&self, hook: ResetHook) {
        self.lifecycle.after_reset(hook);
    }

    /// Saves all regions as they are at one instant.
    ///
    /// # Errors
    /// A region has had no leader since the start.
    pub fn snapshot(&self) -> BoxFuture<'_, anyhow::Result<Snapshot>> {
        self.lifecycle.snapshot()
    }

    /// Judges what was recorded so far, once every region has told the others
    /// what it has to tell; nothing when nobody records.
    ///
    /// # Errors
    /// The history is incomplete or cannot be read.
    pub fn verdict(&self, patience: Duration) -> BoxFuture<'_, anyhow::Result<Option<Verdict>>> {
        let process = &self.nodes.process;
        Box::pin(async move {
            match process.recorder() {
                Some(recorder) => Ok(Some(
                    judge(&recorder, &process.regions, &process.faults, patience).await?,
                )),
                None => Ok(None),
            }
        })
    }

    /// How often each kind of fault has had an effect.
    pub fn faults_struck(&self) -> BTreeMap<&'static str, u64> {
        self.nodes.process.faults.struck()
    }

    /// Stops every node and closes its log.
    pub fn stop(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            self.starting.shutdown().await;
            self.nodes.stop().await;
            // Calls that still wait for the seed fail now.
            self.nodes.process.regions.set_ready(true);
        })
    }
}

#[cfg(test)]
mod tests;
