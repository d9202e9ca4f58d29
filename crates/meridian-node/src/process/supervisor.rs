//! Starting the nodes of a process, and keeping them running: a Raft core that failed does not
//! recover by itself, and a node that a fault has killed comes back when the fault ends.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use futures::future::BoxFuture;
use meridian_api::Scope;
use meridian_raft::Memory;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::config::node_config::NodeConfig;
use crate::disk::applied_file;
use crate::disk::lock::DataLock;
use crate::http::console::WebConsole;
use crate::monitoring::event_observer::{EventObserver, observe};
use crate::peers::listener::{bind, reserve_port, serve};
use crate::peers::network::Network;
use crate::peers::secret_check::SecretCheck;
use crate::process::client_ports::{ClientPorts, Clients};
use crate::process::iam_region;
use crate::process::membership::load_members;
use crate::process::node::{Listeners, RunningNode};
use crate::process::settings::ClusterSettings;
use crate::process::shared::{Process, ProcessParts};
use crate::recorder::fault_events::follow_faults;
use crate::secrets::cluster_secrets::ClusterSecrets;
use crate::secrets::key_files::{derive_node_tls, read_node_tls};

/// Where a process keeps the states of its regions, in its data directory.
pub const STATES: &str = "states";

/// How long a node that failed waits before it starts again.
const RESTART_PAUSE: Duration = Duration::from_millis(200);

/// How long one that did not start waits before it tries again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// How long a stopping process waits for a state that is being saved.
const STATE_FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// The nodes of this process.
pub struct RunningNodes {
    pub(crate) process: Process,
    /// Held while a region is added, and while the cluster is reset, saved or stopped.
    pub(crate) exclusive: Arc<tokio::sync::Mutex<()>>,
    /// Stops the servers.
    stop: watch::Sender<bool>,
    stop_nodes: watch::Sender<bool>,
    nodes: Mutex<JoinSet<StoppedNode>>,
    servers: Mutex<JoinSet<()>>,
    /// The tasks that write the console's events and the history's faults.
    observers: Mutex<JoinSet<()>>,
    /// Held until all nodes have stopped.
    data_lock: Mutex<Option<Arc<DataLock>>>,
}

/// A node that is to be started.
pub struct NewNode {
    pub config: NodeConfig,
    /// It binds its addresses itself if it gets none.
    pub listeners: Option<Listeners>,
    /// The storage of a node without a directory.
    pub memory: Memory,
}

impl NewNode {
    /// Lets every node be called before the first one starts, which then does not have to wait.
    pub async fn listen_all(
        process: &Process,
        configs: Vec<NodeConfig>,
        bound: Vec<TcpListener>,
    ) -> anyhow::Result<Vec<NewNode>> {
        let mut nodes = Vec::new();
        for (config, clients) in configs.into_iter().zip(bound) {
            let listeners = Listeners::beside(Clients::Bound(clients), process, &config).await?;
            nodes.push(NewNode {
                config,
                listeners: Some(listeners),
                memory: Memory::default(),
            });
        }
        Ok(nodes)
    }
}

/// What is left of a node that was told to stop.
pub struct StoppedNode {
    pub config: NodeConfig,
    /// Still open, unless the node was down already.
    pub ports: Option<ClientPorts>,
}

/// Who keeps one node running.
struct Supervisor {
    process: Process,
    config: NodeConfig,
    /// What a node without a directory remembers. It outlives the node, as a disk would.
    memory: Memory,
    /// For the first start.
    listeners: Option<Listeners>,
    /// For later starts, if the process has no other ports.
    open_ports: Option<ClientPorts>,
    stop: watch::Receiver<bool>,
    /// Tells a stop of the process from a reset.
    process_stops: watch::Receiver<bool>,
}

impl RunningNodes {
    /// Starts a node that has its process to itself.
    ///
    /// # Errors
    /// A file cannot be read or written, or a port is taken.
    pub fn start_one(
        config: NodeConfig,
        console: &'static dyn WebConsole,
    ) -> BoxFuture<'static, anyhow::Result<RunningNodes>> {
        Box::pin(async move {
            let clients = bind(&config.listen).await?;
            let data_lock = lock_data(config.data_dir.clone()).await?;
            let root_key = (config.region.clone(), config.root_key_file.clone());
            let secrets = ClusterSecrets::read(&config.cluster_secret_file, [root_key])?;
            let tls = match &config.node_certificate_file {
                Some(file) => read_node_tls(file, &config.name())?,
                None => derive_node_tls(&secrets.cluster(), &config.name())?,
            };
            if let (Some(data_dir), region) = (config.data_dir.clone(), config.region.clone()) {
                upgrade(move || meridian_compat::data::upgrade_node(&data_dir, &region)).await?;
            }
            let check_values = secrets.vault(&config.region).check_values();
            let secret_check = SecretCheck::new(config.name(), check_values);
            let settings = ClusterSettings {
                console: Some(console),
                ..ClusterSettings::of_node(&config)?
            };
            let parts = ProcessParts {
                regions: config.addresses(),
                network: Arc::new(Network::Tcp(tls, secret_check)),
                secrets,
                seed: None,
                states_dir: config.data_dir.as_ref().map(|it| it.join(STATES)),
                spare_wrapping_keys: None,
            };
            let process = Process::new(std::slice::from_ref(&config), settings, parts)?;
            load_members(&process.directory, &config).await;
            iam_region::load(&process.directory, config.data_dir.as_deref()).await?;
            let listeners = Listeners::beside(Clients::Bound(clients), &process, &config).await?;
            let node = NewNode {
                config,
                listeners: Some(listeners),
                memory: Memory::default(),
            };
            RunningNodes::start(process, vec![node], data_lock).await
        })
    }

    /// Starts all nodes of a process, some on listeners that are bound already. Returns once they
    /// listen; leaders follow.
    ///
    /// # Errors
    /// One of them does not start.
    pub async fn start(
        process: Process,
        nodes: Vec<NewNode>,
        data_lock: Option<Arc<DataLock>>,
    ) -> anyhow::Result<RunningNodes> {
        let running = RunningNodes {
            process,
            exclusive: Arc::default(),
            stop: watch::Sender::new(false),
            stop_nodes: watch::Sender::new(false),
            nodes: Mutex::default(),
            servers: Mutex::default(),
            observers: Mutex::default(),
            data_lock: Mutex::new(data_lock),
        };
        running.add(nodes).await?;
        let filling = running.process.wrapping_keys.fill();
        filling.context("starting the wrapping key thread")?;
        running.start_observers();
        Ok(running)
    }

    /// The console's events start anew.
    pub(crate) fn start_observers(&self) {
        let mut observers = lock(&self.observers);
        let observer = EventObserver {
            events: self.process.recent_events.clone(),
            directory: self.process.directory.clone(),
            regions: self.process.regions.clone(),
            states: self.process.generation.get().states,
            faults: self.process.faults.clone(),
            metrics: self.process.metrics.clone(),
        };
        let work = self.process.faults.clock.work();
        observers.spawn(work.track(observe(observer)));
        if let Some(recorder) = self.process.recorder() {
            observers.spawn(work.track(follow_faults(recorder, self.process.faults.clone())));
        }
    }

    pub(crate) async fn stop_observers(&self) {
        let mut observers = std::mem::take(&mut *lock(&self.observers));
        observers.shutdown().await;
    }

    /// Starts more nodes.
    ///
    /// # Errors
    /// As [`RunningNodes::start`].
    pub async fn add(&self, nodes: Vec<NewNode>) -> anyhow::Result<()> {
        // Opening nine logs one after the other would take most of a second.
        let mut starting = JoinSet::new();
        for node in nodes {
            let mut supervisor = self.supervisor(node);
            starting.spawn(async move {
                let node = supervisor.start(false).await?;
                anyhow::Ok((supervisor, node))
            });
        }
        while let Some(started) = starting.join_next().await {
            let (supervisor, node) = started.context("starting a node")??;
            lock(&self.nodes).spawn(supervisor.keep(Some(node)));
        }
        Ok(())
    }

    /// Tells all nodes to stop, at once. The future waits until they have.
    pub(crate) fn stop_nodes(&self) -> impl Future<Output = Vec<StoppedNode>> + use<> {
        self.stop_nodes.send_replace(true);
        let mut nodes = std::mem::take(&mut *lock(&self.nodes));
        async move {
            let mut stopped = Vec::new();
            while let Some(node) = nodes.join_next().await {
                stopped.extend(node.ok());
            }
            stopped
        }
    }

    /// Starts nodes after [`RunningNodes::stop_nodes`]. One that does not start keeps trying.
    pub(crate) fn restart_nodes(&self, nodes: Vec<NewNode>) {
        self.stop_nodes.send_replace(false);
        for node in nodes {
            lock(&self.nodes).spawn(self.supervisor(node).keep(None));
        }
    }

    pub(crate) fn has_stopped(&self) -> bool {
        *self.stop.borrow()
    }

    fn supervisor(&self, node: NewNode) -> Supervisor {
        Supervisor {
            process: self.process.clone(),
            config: node.config,
            memory: node.memory,
            listeners: node.listeners,
            open_ports: None,
            stop: self.stop_nodes.subscribe(),
            process_stops: self.stop.subscribe(),
        }
    }

    /// Serves a port that outlives each of the nodes.
    pub fn serve(&self, listener: TcpListener, scope: Scope) {
        let port = self
            .process
            .port(self.process.regions.clone(), scope, None, true);
        let serving = serve(self.process.clients(listener), port, self.stop.subscribe());
        lock(&self.servers).spawn(serving);
    }

    /// Stops every node and closes its log.
    pub fn stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let _exclusive = self.exclusive.lock().await;
            self.stop.send_replace(true);
            self.process.recent_events.close();
            self.process.wrapping_keys.stop();
            for node in self.stop_nodes().await {
                if let Some(mut ports) = node.ports {
                    ports.close().await;
                }
            }
            self.stop_observers().await;
            let mut servers = std::mem::take(&mut *lock(&self.servers));
            servers.shutdown().await;
            if let Some(store) = &self.process.state_store {
                // The logs have everything, so an unfinished save only makes the next start slower.
                let _ = tokio::time::timeout(STATE_FLUSH_TIMEOUT, store.flush()).await;
            }
            *lock(&self.data_lock) = None;
        })
    }
}

/// Locks the data directory, if there is one.
pub async fn lock_data(data_dir: Option<PathBuf>) -> anyhow::Result<Option<Arc<DataLock>>> {
    let Some(data_dir) = data_dir else {
        return Ok(None);
    };
    let locked = tokio::task::spawn_blocking(move || DataLock::acquire(&data_dir)).await??;
    Ok(Some(Arc::new(locked)))
}

/// Runs the conversion of a data directory, and says where the old data is if there was any.
pub async fn upgrade(
    convert: impl FnOnce() -> anyhow::Result<Option<PathBuf>> + Send + 'static,
) -> anyhow::Result<()> {
    if let Some(backup) = tokio::task::spawn_blocking(convert).await?? {
        let backup = backup.display();
        tracing::warn!(
            "converted the data of an earlier release; the old data is kept in {backup}"
        );
    }
    Ok(())
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Why a node runs no longer.
enum Ended {
    /// The process stops, or is reset.
    Stopped,
    /// Its Raft core or its disk failed.
    Failed(String),
    /// A fault wants it dead.
    Crashed,
}

impl Supervisor {
    /// Keeps the node running, and starts it first if there is none, until it is told to stop.
    async fn keep(mut self, node: Option<RunningNode>) -> StoppedNode {
        let (process, region) = (self.process.clone(), self.config.region.clone());
        let ports = tokio::select! {
            ports = process.faults.clock.work().track(self.run(node)) => ports,
            never = process.quiescence.follow_faults(&region, &process.faults) => match never {},
        };
        let config = self.config;
        StoppedNode { config, ports }
    }

    async fn run(&mut self, node: Option<RunningNode>) -> Option<ClientPorts> {
        let (region, id) = (self.config.region.clone(), self.config.node_id);
        let mut node = match node {
            Some(node) => node,
            None => self.start_with_retries(false).await?,
        };
        loop {
            let ended = tokio::select! {
                // A closed channel means that the nodes are not wanted any more.
                _ = self.stop.wait_for(|stop| *stop) => Ended::Stopped,
                why = node.failed() => Ended::Failed(why),
                () = node.crashed() => Ended::Crashed,
            };
            let replaced = node.is_replaced();
            if matches!(ended, Ended::Stopped) && !self.process.directory.is_in_process() {
                node.leave().await;
            }
            self.process.regions.set(&region, id, None);
            if matches!(ended, Ended::Stopped) {
                return Some(self.stop_cleanly(node).await);
            }
            let stopping = self.process.faults.clock.work().begin();
            let mut ports = node.stop().await;
            let _reserved_port = if self.process.directory.is_in_process() {
                ports.close().await;
                reserve_port(&self.config.listen)
            } else {
                self.open_ports = Some(ports);
                None
            };
            drop(stopping);
            let down = async {
                if let Ended::Failed(why) = ended {
                    tracing::error!(%region, node = id, why, "node failed; restarting");
                    tokio::time::sleep(RESTART_PAUSE).await;
                } else {
                    tracing::info!(%region, node = id, "node crashed by a fault");
                    node.revived().await;
                }
                node.start_delayed().await;
            };
            if self.stops_during(down).await {
                return None;
            }
            if let Some(recorder) = self.process.recorder() {
                recorder.node_restarts(&region, id);
            }
            node = self.start_with_retries(replaced).await?;
        }
    }

    async fn stop_cleanly(&mut self, mut node: RunningNode) -> ClientPorts {
        if !*self.process_stops.borrow() {
            return node.stop().await;
        }
        let group = &node.kms().node().group;
        group.save_state().await;
        let applied = group.status().applied;
        let ports = node.stop().await;
        if let Some(data_dir) = &self.config.data_dir {
            applied_file::write(data_dir, applied);
        }
        ports
    }

    /// `None` if it is told to stop before it has started.
    async fn start_with_retries(&mut self, replaces: bool) -> Option<RunningNode> {
        loop {
            match self.start(replaces).await {
                Ok(node) => return Some(node),
                Err(error) => {
                    let (region, node) = (&self.config.region, self.config.node_id);
                    let error = format!("{error:#}");
                    tracing::error!(%region, node, error, "node failed to start");
                }
            }
            if self.stops_during(tokio::time::sleep(RETRY_PAUSE)).await {
                return None;
            }
        }
    }

    /// Waits, unless the process stops.
    async fn stops_during(&mut self, waiting: impl Future<Output = ()>) -> bool {
        tokio::select! {
            biased;
            _ = self.stop.wait_for(|stop| *stop) => true,
            () = waiting => false,
        }
    }

    /// Starts the node. One that replaces another finds nothing of what that one has kept.
    async fn start(&mut self, replaces: bool) -> anyhow::Result<RunningNode> {
        let (process, config) = (&self.process, &self.config);
        let _starting = process.faults.clock.work().begin();
        if replaces {
            self.memory = Memory::default();
            if let Some(data_dir) = &config.data_dir {
                empty(data_dir).with_context(|| format!("emptying {}", data_dir.display()))?;
            }
        }
        if config.allow_chaos {
            process.chaos(true).sync().fetch_first().await;
        }
        let listeners = match (self.listeners.take(), self.open_ports.clone()) {
            (Some(listeners), _) => listeners,
            (None, Some(ports)) => {
                Listeners::beside(Clients::Served(ports), process, config).await?
            }
            (None, None) => Listeners::bind(process, config).await?,
        };
        let memory = self.memory.clone();
        let node = RunningNode::start(process, config, listeners, memory, replaces).await?;
        let kms = Some(node.kms().clone());
        process.regions.set(&config.region, config.node_id, kms);
        Ok(node)
    }
}

/// Removes what a node has kept. The saved states belong to the process, which has them open; a
/// node without a log does not use them.
fn empty(data_dir: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(data_dir)? {
        let entry = entry?;
        match entry.file_type()?.is_dir() {
            _ if entry.file_name() == STATES => {}
            _ if meridian_compat::data::is_backup(&entry.file_name()) => {}
            true => std::fs::remove_dir_all(entry.path())?,
            false => std::fs::remove_file(entry.path())?,
        }
    }
    Ok(())
}
