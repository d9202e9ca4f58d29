//! A whole cluster in one process: real nodes, each with a configuration as if it had its process
//! to itself. They talk to each other through the memory, so that nobody else can.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures::future::BoxFuture;
use meridian_api::{OtherServices, Scope};
use meridian_kms::RegionName;
use meridian_tls::ServerTls;
use tokio::net::TcpListener;

use crate::audit::audit_log::AuditFiles;
use crate::faults::chaos_service::ChaosService;
use crate::faults::faulty::node_name;
use crate::pages::replays::Replays;
use crate::peers::network::Network;
use crate::recorder::verdict::{Verdict, judge};
use crate::serving::xks_proxies::XksSettings;
use crate::start::access::read_seed;
use crate::start::bystander::Bystander;
use crate::start::cluster_secrets::{ClusterSecrets, secrets_dir};
use crate::start::config::{
    Fsync, NodeConfig, compaction_bytes_default, compaction_keep_entries_default,
};
use crate::start::founding::Founder;
use crate::start::node::Listeners;
use crate::start::ownership::{claim_nodes, refuse_left_out, regions_in};
use crate::start::places::{NodePlace, RegionPlace, bind_region};
use crate::start::port::bind;
use crate::start::process::{Process, ProcessSettings};
use crate::start::secrets::{cluster_secret_file, root_key_file};
use crate::start::supervise::{RunningNodes, STATES, upgrade};

/// What to start.
#[derive(Clone)]
pub struct UpOptions {
    /// Where to keep everything; in memory when left out.
    pub data_dir: Option<PathBuf>,
    /// The regions that there are from the start.
    pub regions: Vec<RegionName>,
    /// Whether another of AWS's regions begins when a client calls it. Never while a history is
    /// written, which has to name its regions first.
    pub founds_regions: bool,
    /// 1, 3 or 5.
    pub nodes_per_region: u64,
    /// The front door. The regions' own ports follow it, and the nodes' ports
    /// begin a hundred after it; port 0 lets the system choose all of them.
    pub listen: SocketAddr,
    /// Whether anybody may call who reaches the front door. See [`NodeConfig::public`].
    pub public: bool,
    /// Where to write down what happens; the cluster must not have any data yet.
    pub record: Option<PathBuf>,
    /// A file with what the cluster begins with.
    pub seed: Option<PathBuf>,
    /// Refuses what an account asks for too fast: AWS's quotas times this.
    pub throttle: Option<f64>,
    /// Where to keep the audit log, if anywhere.
    pub audit: AuditFiles,
    /// Where the proxies of external key stores are.
    pub xks: XksSettings,
    /// A root certificate that attestation documents may lead back to.
    pub attestation_root_file: Option<PathBuf>,
    /// For clients that want to be encrypted.
    pub tls: Option<ServerTls>,
    /// Get what is not for KMS.
    pub others: Option<OtherServices>,
    /// Real troubles that the console can play.
    pub replays: Option<Arc<dyn Replays>>,
}

/// A cluster that runs in this process.
pub struct RunningCluster {
    front_door: SocketAddr,
    regions: Vec<RegionPlace>,
    nodes: Arc<RunningNodes>,
    _founder: Option<Arc<Founder>>,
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
        if let Some(data_dir) = options.data_dir.clone() {
            upgrade(move || meridian_compat::data::upgrade_cluster(&data_dir)).await?;
        }
        options.check()?;
        let secrets = ClusterSecrets::open(options.data_dir.as_deref(), &options.regions)?;
        let front = bind(&options.listen.to_string()).await?;
        let (mut regions, mut listeners) = (Vec::new(), Vec::new());
        for (at, name) in (0..).zip(&options.regions) {
            let nodes = options.nodes_per_region;
            let (place, bound) = bind_region(&options.listen, at, name, nodes).await?;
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
        let settings = ProcessSettings {
            regions: regions.iter().map(RegionPlace::to_places).collect(),
            network: Network::in_memory(),
            secrets,
            states_dir: options.data_dir.as_ref().map(|it| it.join(STATES)),
            record: options.record.clone(),
            tls: options.tls.clone(),
            others: options.others.clone(),
            replays: options.replays.clone(),
        };
        let process = Process::new(&configs, settings)?;
        if let Some(data_dir) = &options.data_dir {
            for region in &regions {
                claim_nodes(
                    &data_dir.join(region.name.as_str()),
                    options.nodes_per_region,
                )?;
            }
        }
        let nodes = all_listen(&process, configs, bound).await?;
        let nodes = Arc::new(RunningNodes::start(process, nodes).await?);
        for (region, listener) in ports {
            nodes.serve(listener, Scope::Region(region));
        }
        let front_door = front.local_addr()?;
        nodes.serve(front, Scope::Cluster);
        let founds = options.founds_regions && options.record.is_none();
        Ok(RunningCluster {
            front_door,
            regions,
            _founder: founds.then(|| Founder::new(options, nodes.clone())),
            nodes,
        })
    }

    /// The address for all regions.
    pub fn front_door(&self) -> SocketAddr {
        self.front_door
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
                while !region.pick().is_some_and(|kms| kms.core().is_leader()) {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }
        };
        tokio::time::timeout(timeout, all_lead)
            .await
            .context("not every region found a leader")
    }

    /// Faults and time, for whoever has started the cluster.
    pub fn chaos(&self) -> ChaosService {
        self.nodes.process.chaos(true)
    }

    /// Somebody else who uses the cluster, beside its clients.
    pub fn bystander(&self) -> Bystander {
        Bystander::new(&self.nodes.process)
    }

    /// Waits until every region has its keys of the seed. Gives how many keys the seed has.
    ///
    /// # Errors
    /// A key exists with other properties, or a region refuses it.
    pub fn wait_until_seeded(&self) -> BoxFuture<'_, anyhow::Result<usize>> {
        Box::pin(self.nodes.process.seeding.done())
    }

    /// Judges what was recorded so far, once every region has told the others
    /// what it has to tell; nothing when nobody records.
    ///
    /// # Errors
    /// The history is incomplete or cannot be read.
    pub fn verdict(&self, patience: Duration) -> BoxFuture<'_, anyhow::Result<Option<Verdict>>> {
        let process = &self.nodes.process;
        Box::pin(async move {
            match &process.recorder {
                Some(recorder) => Ok(Some(judge(recorder, &process.faults, patience).await?)),
                None => Ok(None),
            }
        })
    }

    /// How often each kind of fault has had an effect.
    pub fn faults_struck(&self) -> BTreeMap<&'static str, u64> {
        self.nodes.process.faults.struck()
    }

    /// Stops every node and closes its log.
    pub fn stop(self) -> BoxFuture<'static, ()> {
        Box::pin(async move { self.nodes.stop().await })
    }
}

/// Starts another region of a cluster that runs.
///
/// # Errors
/// A file cannot be read or written, or there is no free port.
pub async fn start_region(
    options: &UpOptions,
    running: &RunningNodes,
    name: &RegionName,
) -> anyhow::Result<()> {
    let process = &running.process;
    let (at, nodes) = (process.directory.all().len(), options.nodes_per_region);
    let (place, listeners) = bind_region(&options.listen, at.try_into()?, name, nodes).await?;
    process.secrets.add(options.data_dir.as_deref(), name)?;
    if let Some(data_dir) = &options.data_dir {
        claim_nodes(&data_dir.join(name.as_str()), nodes)?;
    }
    let configs = place.nodes.iter();
    let configs: Vec<NodeConfig> = configs.map(|it| options.node_config(name, it)).collect();
    process.directory.add(place.to_places());
    process.regions.add(&configs);
    let started = async {
        let nodes = all_listen(process, configs, listeners.nodes).await?;
        running.add(nodes).await
    };
    if let Err(error) = started.await {
        process.directory.remove(name);
        process.regions.remove(name);
        return Err(error);
    }
    running.serve(listeners.region, Scope::Region(name.to_string()));
    Ok(())
}

/// Lets every node be called before the first one starts, which then does not have to wait.
async fn all_listen(
    process: &Process,
    configs: Vec<NodeConfig>,
    bound: Vec<TcpListener>,
) -> anyhow::Result<Vec<(NodeConfig, Option<Listeners>)>> {
    let mut nodes = Vec::new();
    for (config, clients) in configs.into_iter().zip(bound) {
        let listeners = Listeners::beside(clients, process, &config).await?;
        nodes.push((config, Some(listeners)));
    }
    Ok(nodes)
}

impl UpOptions {
    /// Three nodes for each of these regions, on any free ports, that keep everything in memory.
    pub fn in_memory(regions: Vec<RegionName>) -> UpOptions {
        UpOptions {
            data_dir: None,
            regions,
            founds_regions: false,
            nodes_per_region: 3,
            listen: ([127, 0, 0, 1], 0).into(),
            public: false,
            record: None,
            seed: None,
            throttle: None,
            audit: AuditFiles::default(),
            xks: XksSettings::default(),
            attestation_root_file: None,
            tls: None,
            others: None,
            replays: None,
        }
    }

    /// Adds the regions that were founded before, and those that the seed has keys for.
    fn check(&mut self) -> anyhow::Result<()> {
        if let (Some(data_dir), true) = (&self.data_dir, self.founds_regions) {
            let there = regions_in(data_dir);
            let there = there.with_context(|| format!("reading {}", data_dir.display()))?;
            let there = there.iter().filter_map(|name| name.parse().ok());
            let founded: Vec<_> = there.filter(|it| !self.regions.contains(it)).collect();
            self.regions.extend(founded);
        }
        if let (Some(seed), true) = (&self.seed, self.founds_regions) {
            for key in read_seed(seed)?.keys {
                let named = key.replicas.into_iter().chain([key.region]);
                let others: Vec<_> = named.filter(|it| !self.regions.contains(it)).collect();
                self.regions.extend(others);
            }
        }
        let regions = &self.regions;
        ensure!(!regions.is_empty(), "a cluster needs at least one region");
        ensure!(
            self.nodes_per_region > 0,
            "a region needs at least one node"
        );
        for (at, name) in regions.iter().enumerate() {
            ensure!(!regions[..at].contains(name), "{name} is named twice");
        }
        if let (Some(data_dir), Some(_)) = (&self.data_dir, &self.record) {
            ensure!(
                !regions.iter().any(|it| data_dir.join(it.as_str()).exists()),
                "a history begins with a cluster that has no keys, and {} holds data: \
                 choose another directory, or none",
                data_dir.display()
            );
        }
        if let Some(data_dir) = &self.data_dir {
            refuse_left_out(data_dir, regions)?;
        }
        Ok(())
    }

    /// What the node would be told if it had its process to itself, but for the places of others.
    fn node_config(&self, region: &RegionName, node: &NodePlace) -> NodeConfig {
        let data_dir = self.data_dir.as_deref();
        let secrets = data_dir.map(secrets_dir).unwrap_or_default();
        let name = format!("node-{}", node.id);
        NodeConfig {
            region: region.clone(),
            node_id: node.id,
            listen: node.address.to_string(),
            public: self.public,
            peer_listen: node_name(region, node.id),
            front_door: None,
            data_dir: data_dir.map(|it| it.join(region.as_str()).join(name)),
            cluster_secret_file: cluster_secret_file(&secrets),
            root_key_file: root_key_file(&secrets, region),
            node_certificate_file: None,
            joins: false,
            allow_chaos: true,
            audit_file: self.audit.records.clone(),
            events_file: self.audit.events.clone(),
            record_dir: None,
            fsync: Fsync::Durable,
            compaction_bytes: compaction_bytes_default(),
            compaction_entries: None,
            compaction_keep_entries: compaction_keep_entries_default(),
            seed_file: self.seed.clone(),
            throttle: self.throttle,
            xks: self.xks.clone(),
            attestation_root_file: self.attestation_root_file.clone(),
            tls: None,
            regions: BTreeMap::new(),
        }
    }
}
