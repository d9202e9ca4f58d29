//! Starts and stops one node: its Raft group, background tasks, and ports.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use anyhow::Context as _;
use meridian_api::Connections;
use meridian_crypto::Vault;
use meridian_kms::Region;
use meridian_proto::node::v1::backup_server::BackupServer;
use meridian_proto::node::v1::members_server::MembersServer;
use meridian_proto::node::v1::node_server::NodeServer;
use meridian_raft::{Compaction, Group, GroupConfig, Memory, OnLostLog};
use tokio::sync::{RwLock, watch};
use tokio::task::JoinSet;

use crate::background::feeder::{self, Feeder};
use crate::background::usage_flush::UsageFlush;
use crate::background::{cache_eviction, clock_check, stale_views, ticker, usage_flush};
use crate::config::node_config::{Fsync, NodeConfig};
use crate::disk::ownership::claim;
use crate::disk::{applied_file, durable};
use crate::faults::node_disk::NodeDisk;
use crate::members::exchange::Announcements;
use crate::members::follow;
use crate::peers::directory::MESSAGE_BYTES_MAX;
use crate::peers::fault_injection::{FaultyLinks, FaultyTransport};
use crate::peers::links::{GrpcLinks, Links};
use crate::peers::listener::{bind, serve};
use crate::peers::network::PeerListener;
use crate::peers::raft_stream;
use crate::peers::raft_transport::RaftTransport;
use crate::process::client_ports::{ClientPorts, Clients};
use crate::process::lost_log::{self, wait_for_peers};
use crate::process::members_server::MembersService;
use crate::process::membership;
use crate::process::peer_server::PeerServer;
use crate::process::shared::Process;
use crate::process::state_machine::RegionMachine;
use crate::routing::generation::Generation;
use crate::secrets::key_files::read_attestation_root;
use crate::serving::authorization::Authorization;
use crate::serving::kms::NodeKms;
use crate::serving::services::Services;
use crate::serving::xks_proxies::XksProxies;
use crate::snapshot::offer::BackupService;
use crate::state::clock::Clock;
use crate::state::raft_node::RaftNode;
use crate::state::view::View;

/// How long requests under way may take when a node ends.
const LEAVE_WITHIN: Duration = Duration::from_secs(3);

/// The listeners of one node, bound before it starts.
pub struct Listeners {
    pub clients: Clients,
    pub peers: PeerListener,
}

impl Listeners {
    /// Binds the addresses of a configuration.
    ///
    /// # Errors
    /// One of them is taken.
    pub async fn bind(process: &Process, config: &NodeConfig) -> anyhow::Result<Listeners> {
        let clients = Clients::Bound(bind(&config.listen).await?);
        Listeners::beside(clients, process, config).await
    }

    /// The same where the port for clients is bound already.
    pub async fn beside(
        clients: Clients,
        process: &Process,
        config: &NodeConfig,
    ) -> anyhow::Result<Listeners> {
        let network = process.directory.network();
        let peers = network.listen(&config.peer_listen).await?;
        Ok(Listeners { clients, peers })
    }
}

/// A node that runs.
pub struct RunningNode {
    kms: NodeKms,
    pub(crate) process: Process,
    tasks: JoinSet<()>,
    ports: ClientPorts,
    /// Its port for other nodes, and what closes it.
    peers: JoinSet<()>,
    closing_peers: watch::Sender<bool>,
    /// Shared with the peer server.
    accepts_calls: Arc<RwLock<bool>>,
}

impl RunningNode {
    /// Starts a node of a process. Without a directory it remembers what is in `memory`; with
    /// `replaces` it takes the place of a node whose disk is gone.
    pub async fn start(
        process: &Process,
        config: &NodeConfig,
        listeners: Listeners,
        memory: Memory,
        replaces: bool,
    ) -> anyhow::Result<RunningNode> {
        let vault = Arc::new(process.secrets.vault(&config.region));
        if let Some(data_dir) = &config.data_dir {
            claim(data_dir, &config.region, &vault)?;
        }
        let attestation_root = process.settings.attestation_root_file.as_deref();
        let attestation_root = attestation_root.map(read_attestation_root).transpose()?;
        let xks_proxies = XksProxies::new(process.settings.xks.clone())?;
        let generation = process.generation.get();
        let mut on_lost_log = match replaces {
            true => OnLostLog::Ignore,
            false => lost_log::check(config, &generation.directory),
        };
        let node = loop {
            match start_raft(
                process,
                &generation,
                config,
                memory.clone(),
                replaces,
                on_lost_log,
            )
            .await
            {
                Ok(node) => break node,
                Err(error) => {
                    wait_for_peers(&error.downcast()?, config, &generation.directory).await?
                }
            }
            on_lost_log = OnLostLog::Recover;
        };
        let (usage_flush, flush_requests) = UsageFlush::new();
        let answered_early = Arc::<AtomicU64>::default();
        process.metrics.watch(&node, answered_early.clone());
        let services = Services {
            node: node.clone(),
            vault: vault.clone(),
            authorization: Authorization::new(&process.access),
            links: links(&node),
            uses: Arc::default(),
            usage_flush,
            xks_proxies,
            blocking_pool: process.blocking_pool.clone(),
            attestation_root,
            reset: generation.reset.clone(),
            key_changes: Default::default(),
            wrapping_keys: process.wrapping_keys.clone(),
            recorder: generation.recorder.clone(),
            answered_early,
        };
        let (links, uses) = (services.links.clone(), services.uses.clone());
        let kms = NodeKms::new(services);
        let ports = listeners.clients.serve(process, config, kms.clone());
        let mut running = RunningNode {
            kms: kms.clone(),
            process: process.clone(),
            ports: ports.await?,
            tasks: spawn_tasks(process, &node, vault, links),
            peers: JoinSet::new(),
            closing_peers: watch::Sender::new(false),
            accepts_calls: Arc::new(RwLock::new(true)),
        };
        let announcements = Arc::<Announcements>::default();
        let PeerListener { grpc, raft } = listeners.peers;
        let streams = raft_stream::serve(raft, node.region.clone(), node.group.clone());
        running.tasks.spawn(streams);
        running.serve_peers(grpc, config, &generation, announcements.clone());
        if !process.directory.is_in_process() {
            let chaos = config.allow_chaos.then(|| process.chaos(true));
            membership::spawn_tasks(&mut running.tasks, &node, config, announcements, chaos);
        }
        running
            .tasks
            .spawn(usage_flush::run(node, uses, flush_requests));
        if !process.seeding.is_done(&config.region) {
            running.tasks.spawn(process.seeding.clone().run(kms));
        }
        Ok(running)
    }

    fn serve_peers(
        &mut self,
        connections: Connections,
        config: &NodeConfig,
        generation: &Generation,
        announcements: Arc<Announcements>,
    ) {
        let peer = Arc::new(PeerServer {
            node: self.kms.node().clone(),
            kms: self.kms.clone(),
            recorder: generation.recorder.clone(),
            seeding: self.process.seeding.clone(),
            accepts_calls: self.accepts_calls.clone(),
            allow_chaos: config.allow_chaos,
            due_work: self.process.chaos(true).due_work(),
            events: self.process.recent_events.clone(),
            requests: self.process.request_log.clone(),
            listen_address: self.ports.address.to_string(),
        });
        let peer_service = NodeServer::from_arc(peer.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let backup = BackupService::new(peer.node.clone(), self.kms.vault().check_values());
        let routes = tonic::service::Routes::new(peer_service)
            .add_service(BackupServer::new(backup))
            .add_service(MembersServer::new(MembersService {
                peer,
                announcements,
            }))
            .into_axum_router();
        let closing = self.closing_peers.subscribe();
        self.peers.spawn(serve(connections, routes.into(), closing));
    }

    /// The node's API, for callers in the same process.
    pub fn kms(&self) -> &NodeKms {
        &self.kms
    }

    /// Waits until the node's Raft core or disk fails for good, and says why.
    pub async fn failed(&self) -> String {
        match self.kms.node().group.failed().await {
            Some(why) => why,
            None => std::future::pending().await,
        }
    }

    /// Ends the node's part in its region without a call that fails: another node leads before this
    /// one stops, and requests under way are answered. Until then it still hears the other nodes.
    pub async fn leave(&mut self) {
        self.kms.node().hand_over().await;
        self.ports.begin_closing();
        let answered = async {
            *self.accepts_calls.write().await = false;
            self.ports.drained().await;
            // The last answers to other nodes are still being sent.
            self.closing_peers.send_replace(true);
            while self.peers.join_next().await.is_some() {}
        };
        if tokio::time::timeout(LEAVE_WITHIN, answered).await.is_err() {
            tracing::warn!("stopped with requests in flight");
        }
    }

    /// Stops the tasks and closes the log. Returns the ports for clients, which are still open.
    pub async fn stop(&mut self) -> ClientPorts {
        self.kms.node().group.stop().await;
        self.peers.shutdown().await;
        self.tasks.shutdown().await;
        self.ports.clone()
    }
}

/// The background tasks, each with only the parts that it needs.
fn spawn_tasks(
    process: &Process,
    node: &Arc<RaftNode>,
    vault: Arc<Vault>,
    links: Arc<dyn Links>,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(cache_eviction::run(node.view.clone(), vault.clone()));
    let work = process.faults.clock.work();
    tasks.spawn(work.track(stale_views::run(node.clone())));
    if !process.directory.is_in_process() {
        tasks.spawn(clock_check::run(node.clone()));
    }
    tasks.spawn(work.track(ticker::run(node.clone(), vault.clone())));
    let node = node.clone();
    tasks.spawn(work.track(feeder::run(Feeder { node, vault, links })));
    tasks
}

/// The links from a node to other regions, with faults injected.
fn links(node: &RaftNode) -> Arc<dyn Links> {
    Arc::new(FaultyLinks {
        from: node.region.clone(),
        node: node.id,
        inner: Arc::new(GrpcLinks {
            from: node.region.clone(),
            directory: node.directory.clone(),
        }),
        faults: node.faults.clone(),
    })
}

async fn start_raft(
    process: &Process,
    generation: &Generation,
    config: &NodeConfig,
    memory: Memory,
    replaces: bool,
    on_lost_log: OnLostLog,
) -> anyhow::Result<Arc<RaftNode>> {
    let (region, node_id) = (config.region.clone(), config.node_id);
    let (directory, faults) = (&generation.directory, &process.faults);
    let transport = FaultyTransport {
        region: region.clone(),
        node: node_id,
        inner: Arc::new(RaftTransport::new(region.clone(), directory.clone())),
        faults: faults.clone(),
    };
    let (machine, published) = RegionMachine::new(
        Region::new(region.clone()),
        generation,
        process.audit.clone(),
        faults.clock.clone(),
    );
    let history = machine.history.clone();
    let mut group = group_config(config, process);
    (group.memory, group.on_lost_log) = (memory, on_lost_log);
    group.quiescence = directory
        .is_in_process()
        .then(|| process.quiescence.of(&region));
    group.joins = (replaces || config.joins) && group.members.len() > 1;
    let group = Group::start(group, machine, Arc::new(transport))
        .await
        .with_context(|| format!("starting node {node_id} of {region}"))?;
    if let Some(log) = config.log_dir().filter(|_| config.fsync == Fsync::Durable) {
        durable::sync_name(&log).with_context(|| format!("syncing {}", log.display()))?;
    }
    if let Some(data_dir) = &config.data_dir
        && applied_file::read(data_dir).is_none()
    {
        applied_file::write(data_dir, 0);
    }
    let mut clock = Clock::new(region.clone(), node_id, faults.clone());
    if !directory.is_in_process() {
        clock = clock.compared();
    }
    let (view, states) = (
        View::new(published, history, clock),
        generation.states.clone(),
    );
    let node = RaftNode::new(group, view, directory.clone(), faults.clone(), states);
    if directory.is_in_process() {
        directory.set_local(&config.peer_listen, &node.group);
    } else {
        // Before the first client: the node may have been removed.
        follow::update(&node);
    }
    Ok(Arc::new(node))
}

pub fn group_config(config: &NodeConfig, process: &Process) -> GroupConfig {
    let nodes = process.directory.nodes(&config.region);
    // A node that is not a member starts too, and waits to be added.
    let ids = nodes.iter().map(|it| it.id).chain([config.node_id]);
    let mut group = GroupConfig::new(config.node_id, ids);
    group.directory = config.log_dir();
    let state_store = process.state_store.clone();
    group.state_store = state_store.map(|store| (store, config.region.to_string()));
    group.fsync = match config.fsync {
        Fsync::Durable => meridian_raft::Fsync::Durable,
        Fsync::ProcessCrash => meridian_raft::Fsync::ProcessCrash,
    };
    group.compaction = Compaction {
        log_bytes: config.compaction_bytes,
        log_entries: config.compaction_entries,
        keep_entries: config.compaction_keep_entries,
    };
    if config.allow_chaos {
        group.disk_faults = Some(Arc::new(NodeDisk {
            region: config.region.clone(),
            node: config.node_id,
            faults: process.faults.clone(),
        }));
    }
    group
}
