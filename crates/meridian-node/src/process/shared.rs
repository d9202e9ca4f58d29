//! What the nodes of one process share, made in one place.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use meridian_api::ConnectionLimiter;
use meridian_emulators::localstack::ChaosRules;
use meridian_raft::StateStore;
use meridian_scenario::seed::Seed;

use crate::admin::cluster_control::LifecycleSlot;
use crate::admin::iam_state::IamState;
use crate::audit::audit_log::AuditLog;
use crate::config::access::Access;
use crate::config::node_config::NodeConfig;
use crate::events::recent_events::RecentEvents;
use crate::faults::active_faults::ActiveFaults;
use crate::faults::quiescence::RegionQuiescence;
use crate::monitoring::certificate_metrics::CertificateMetrics;
use crate::monitoring::metrics::Metrics;
use crate::peers::directory::Directory;
use crate::peers::network::Network;
use crate::process::resource_limits;
use crate::process::settings::ClusterSettings;
use crate::recorder::Recorder;
use crate::requests::log::RequestLog;
use crate::routing::all_regions::AllRegions;
use crate::routing::generation::CurrentGeneration;
use crate::secrets::cluster_secrets::ClusterSecrets;
use crate::secrets::key_files::create_private_dir;
use crate::seeding::progress::Seeding;
use crate::serving::blocking_pool::BlockingPool;
use crate::serving::wrapping_keys::{SpareWrappingKeys, WrappingKeys};
use crate::snapshot::Snapshot;
use crate::state::region_states::States;
use crate::time::emulated_clock::EmulatedClock;
use crate::topology::addresses::RegionAddresses;

#[derive(Clone)]
pub struct Process {
    /// Where every node of the cluster is.
    pub directory: Arc<Directory>,
    /// All regions, as a front door of this process sees them.
    pub regions: Arc<AllRegions>,
    /// The secrets of its regions.
    pub secrets: Arc<ClusterSecrets>,
    /// Wrapping keys made ahead.
    pub wrapping_keys: Arc<WrappingKeys>,
    /// Planning that takes long, of all nodes together.
    pub blocking_pool: BlockingPool,
    /// Its clients.
    pub connection_limiter: ConnectionLimiter,
    pub metrics: Metrics,
    /// The faults that the nodes obey.
    pub faults: ActiveFaults,
    /// Stops the Raft timers of idle regions whose nodes are all in this process.
    pub quiescence: RegionQuiescence,
    /// The faults that came as rules of LocalStack's chaos API.
    pub chaos_rules: Arc<ChaosRules>,
    /// What has happened lately.
    pub recent_events: Arc<RecentEvents>,
    /// The most recent requests of clients.
    pub request_log: Arc<RequestLog>,
    /// What a reset replaces.
    pub generation: CurrentGeneration,
    /// Resets and saves the cluster, if all of it is in this process.
    pub lifecycle: LifecycleSlot,
    /// Who may call, and how fast.
    pub access: Access,
    /// The last known IAM state.
    pub iam: Arc<IamState>,
    /// The audit log, if one is kept.
    pub audit: Option<Arc<AuditLog>>,
    /// The keys that the cluster begins with.
    pub seeding: Arc<Seeding>,
    /// Where the states of nodes are kept that have directories.
    pub state_store: Option<StateStore>,
    pub settings: Arc<ClusterSettings>,
}

/// Nobody has said that other machines may call, and nobody would ask them who they are.
#[derive(Debug, thiserror::Error)]
#[error(
    "{0} is reachable from other hosts without authentication, which exposes every key and fault injection"
)]
pub struct OpenToAnybody(pub String);

/// What the caller has prepared for a process.
pub struct ProcessParts {
    /// Every region of the cluster, in the order in which they are listed.
    pub regions: Vec<RegionAddresses>,
    /// How their nodes reach each other.
    pub network: Arc<Network>,
    /// The secrets of its regions.
    pub secrets: ClusterSecrets,
    /// The seed file of its nodes, if it has been read already.
    pub seed: Option<Seed>,
    /// Where to keep the states of its nodes; nowhere when left out.
    pub states_dir: Option<PathBuf>,
    /// Set if wrapping keys may be used again after a reset.
    pub spare_wrapping_keys: Option<SpareWrappingKeys>,
}

impl Process {
    /// For nodes whose configurations agree on everything but their places.
    ///
    /// # Errors
    /// A file cannot be read or written.
    pub fn new(
        nodes: &[NodeConfig],
        settings: ClusterSettings,
        mut parts: ProcessParts,
    ) -> anyhow::Result<Process> {
        let node = nodes.first().context("a process needs at least one node")?;
        let first_region = parts.regions.first().map_or(&node.region, |it| &it.region);
        let seed = match parts.seed.take() {
            None => settings.read_seed(first_region)?,
            seed => seed,
        };
        let clock = settings.clock.clone().unwrap_or_default();
        let access = Access::of(seed.as_ref(), settings.throttle, clock.clone())?;
        if !settings.public && !access.is_enforced() {
            let open = nodes.iter().find_map(NodeConfig::reachable_port);
            if let Some(address) = open {
                return Err(OpenToAnybody(address.to_owned()).into());
            }
        }
        for directory in nodes.iter().filter_map(|node| node.data_dir.as_deref()) {
            create_private_dir(directory)?;
        }
        let recorder = recorder(node, &settings, &parts, &clock)?;
        let directory = Arc::new(Directory::new(parts.regions, parts.network));
        let generation = CurrentGeneration::new(&directory, recorder);
        let faults = ActiveFaults::new(clock.clone());
        let connection_limiter = resource_limits::connection_limiter();
        resource_limits::no_core_dumps();
        let wrapping_keys = Arc::new(WrappingKeys::new(parts.spare_wrapping_keys));
        let metrics = Metrics::new(faults.clone(), connection_limiter.clone(), &wrapping_keys);
        metrics.watch_certificates(CertificateMetrics {
            network: directory.network(),
            for_clients: settings.tls.clone(),
        });
        Ok(Process {
            iam: Arc::new(IamState {
                clock: clock.clone(),
                generation: generation.clone(),
                principals: access.principals.clone(),
                vault: parts.secrets.vault(&node.region),
            }),
            regions: Arc::new(AllRegions::new(
                directory.clone(),
                faults.clone(),
                nodes,
                &generation,
            )),
            directory,
            secrets: Arc::new(parts.secrets),
            metrics,
            wrapping_keys,
            blocking_pool: BlockingPool::new(),
            connection_limiter,
            request_log: Arc::new(RequestLog::new()),
            faults,
            quiescence: RegionQuiescence::default(),
            chaos_rules: Arc::default(),
            recent_events: Arc::new(RecentEvents::new(clock)),
            generation,
            lifecycle: Arc::default(),
            access,
            audit: AuditLog::open(&settings.audit)?,
            seeding: Seeding::new(seed, nodes.iter().map(|node| node.region.clone())),
            state_store: parts
                .states_dir
                .as_deref()
                .map(StateStore::open)
                .transpose()?,
            settings: Arc::new(settings),
        })
    }

    /// The recorder of the current generation, if a history is written.
    pub fn recorder(&self) -> Option<Arc<Recorder>> {
        self.generation.get().recorder
    }

    /// A snapshot of these states, without secrets.
    pub fn sealed_snapshot(&self, states: &States) -> Snapshot {
        let is_enforced = self.access.is_enforced();
        Snapshot::sealed(self.directory.names(), states, &self.secrets, is_enforced)
    }
}

/// The history of a whole cluster, or one node's part of it, if it is to be written.
fn recorder(
    node: &NodeConfig,
    settings: &ClusterSettings,
    parts: &ProcessParts,
    clock: &EmulatedClock,
) -> anyhow::Result<Option<Recorder>> {
    let regions = parts.regions.iter().map(|places| places.region.clone());
    let regions = &regions.collect::<Vec<_>>();
    let (path, recorder) = match (&settings.record, &node.record_dir) {
        (Some(file), _) => (file, Recorder::create(file, regions, clock)),
        (None, Some(directory)) => {
            let place = (&node.region, node.node_id);
            let secret = parts.secrets.cluster();
            let part = Recorder::create_part(directory, regions, place, &secret, clock);
            (directory, part)
        }
        (None, None) => return Ok(None),
    };
    let recorder = recorder.with_context(|| format!("writing {}", path.display()))?;
    Ok(Some(recorder))
}
