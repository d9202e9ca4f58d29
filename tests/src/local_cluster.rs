//! `LocalCluster`: configures, starts and stops `meridian node` processes, for tests and benchmarks.
//!
//! Each node has its own configuration file, which lists the nodes that existed when it was written.

mod requests;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::binary::binary;
use crate::cluster_limit::{ClusterPermit, shared_permit};
use crate::eventually::eventually;
use crate::node_name::{NodeName, REGIONS};
use crate::ports::{ID_MAX, PortBlock};
use crate::relays::Relays;

/// How long nodes may take to start, elect a leader or stop.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The processes are killed when this is dropped.
pub struct LocalCluster {
    program: PathBuf,
    directory: TempDir,
    ports: PortBlock,
    /// Environment variables of the nodes.
    settings: Vec<(String, String)>,
    peer_ports: RefCell<BTreeMap<NodeName, u16>>,
    processes: RefCell<BTreeMap<NodeName, Child>>,
    relays: Option<Relays>,
    _permit: Arc<ClusterPermit>,
}

impl LocalCluster {
    /// Reserves a directory and ports for the binary under test.
    pub fn new(settings: &[(&str, &str)]) -> LocalCluster {
        let directory = TempDir::with_prefix("meridian-").expect("a directory can be made");
        LocalCluster::of_program(binary(), directory, settings)
    }

    /// Reserves ports for any `meridian` program.
    pub fn of_program(program: PathBuf, directory: TempDir, settings: &[(&str, &str)]) -> Self {
        let owned = |&(name, value): &(&str, &str)| (name.into(), value.into());
        LocalCluster {
            _permit: shared_permit(),
            program,
            directory,
            ports: PortBlock::take(),
            settings: settings.iter().map(owned).collect(),
            peer_ports: RefCell::default(),
            processes: RefCell::default(),
            relays: None,
        }
    }

    /// Starts nine nodes, and waits until every region has a leader.
    pub async fn start(settings: &[(&str, &str)]) -> LocalCluster {
        LocalCluster::new(settings).launch(NodeName::all()).await
    }

    /// The same, and records every message between two nodes.
    pub async fn start_overheard(settings: &[(&str, &str)]) -> LocalCluster {
        let mut cluster = LocalCluster::new(settings);
        let secrets = cluster.directory().join("secrets");
        cluster.relays = Some(Relays::start(&cluster.ports, &secrets));
        cluster.launch(NodeName::all()).await
    }

    /// Starts one of three regions, and waits until it has a leader.
    pub async fn start_only(region: &'static str, settings: &[(&str, &str)]) -> LocalCluster {
        let cluster = LocalCluster::new(settings);
        cluster.configure(NodeName::all()).await;
        cluster.start_and_wait(NodeName::of(region)).await;
        cluster.leader(region).await;
        cluster
    }

    /// Starts one of nine nodes, which cannot be elected.
    pub async fn start_alone(node: NodeName, settings: &[(&str, &str)]) -> LocalCluster {
        let cluster = LocalCluster::new(settings);
        cluster.configure(NodeName::all()).await;
        cluster.start_and_wait([node]).await;
        cluster
    }

    /// Starts a cluster of just these nodes, and waits until each reports it healthy.
    pub async fn launch(self, nodes: impl IntoIterator<Item = NodeName>) -> LocalCluster {
        let nodes: Vec<NodeName> = nodes.into_iter().collect();
        self.configure(nodes.clone()).await;
        self.start_nodes(nodes.clone());
        for node in nodes {
            self.wait_until_back(node).await;
        }
        self
    }

    async fn configure(&self, nodes: impl IntoIterator<Item = NodeName>) {
        let regions = REGIONS.join(",");
        let create =
            format!("secrets create --dir secrets --regions {regions} --nodes-per-region {ID_MAX}");
        self.run(&create).await.expect("secrets can be created");
        std::fs::create_dir(self.directory().join("log")).expect("a directory can be made");
        let ports = nodes.into_iter().map(|it| (it, self.ports.peer(it)));
        self.peer_ports.borrow_mut().extend(ports);
        for node in self.peer_ports.borrow().keys() {
            self.write_config(*node, false);
        }
    }

    fn write_config(&self, node: NodeName, joins: bool) {
        let NodeName { region, id } = node;
        let mut lines = vec![
            format!("region = {region:?}\nnode_id = {id}\njoins = {joins}\nallow_chaos = true"),
            format!("listen = {:?}", self.address(node)),
            format!("peer_listen = {:?}", self.peer_address(node)),
            format!("data_dir = {:?}", self.data_dir(node)),
            "cluster_secret_file = 'secrets/cluster.key'".to_owned(),
            format!("root_key_file = 'secrets/{region}.key'"),
            format!("node_certificate_file = 'secrets/{region}-node-{id}.pem'"),
        ];
        if id == 1 {
            lines.push(format!("front_door = {:?}", self.front_door(region)));
        }
        for (&peer @ NodeName { region, id }, &port) in &*self.peer_ports.borrow() {
            let relay = self.relays.as_ref().map(|_| self.ports.relay(peer));
            let at = loopback(relay.unwrap_or(port));
            lines.push(format!("[[regions.{region}]]\nid = {id}\naddress = {at:?}"));
        }
        std::fs::write(self.config_file(node), lines.join("\n")).expect("the file can be written");
    }

    /// Sets an environment variable for the nodes that start from now on.
    pub fn set(&mut self, name: &str, value: &str) {
        self.settings.push((name.into(), value.into()));
    }

    /// Starts nodes, and does not wait until they serve.
    pub fn start_nodes(&self, nodes: impl IntoIterator<Item = NodeName>) {
        let mut processes = self.processes.borrow_mut();
        for node in nodes {
            assert!(!processes.contains_key(&node), "{node} was running");
            processes.insert(node, self.spawn(node));
        }
    }

    /// The same, and waits until each responds.
    pub async fn start_and_wait(&self, nodes: impl IntoIterator<Item = NodeName>) {
        let nodes: Vec<NodeName> = nodes.into_iter().collect();
        self.start_nodes(nodes.clone());
        for node in nodes {
            let look = async || self.gauges(node).await;
            eventually(&format!("{node} responds"), TIMEOUT, look, Option::is_some).await;
        }
    }

    /// Starts a new or killed node at a new peer address, which is returned. Another node may have
    /// had that address before. No other node's configuration changes.
    pub async fn start_at_new_address(&self, node: NodeName) -> String {
        let is_free = |port: &u16| !self.peer_ports.borrow().values().any(|it| it == port);
        let port = std::iter::repeat_with(|| self.ports.random_spare()).find(is_free);
        let port = port.expect("the search has no end");
        self.peer_ports.borrow_mut().insert(node, port);
        self.write_config(node, true);
        self.start_and_wait([node]).await;
        self.peer_address(node)
    }

    fn spawn(&self, node: NodeName) -> Child {
        let mut log = OpenOptions::new();
        let log = log.create(true).append(true).open(self.log_file(node));
        let log = log.expect("the log can be opened");
        self.command(&self.program)
            .args(["node", "--config"])
            .arg(self.config_file(node))
            .envs(self.settings.clone())
            .stdout(log.try_clone().expect("a file can be shared"))
            .stderr(log)
            .spawn()
            .expect("the binary can be run")
    }

    /// Sends `SIGKILL` to running nodes, and waits for their exit.
    pub fn kill_nodes(&self, nodes: impl IntoIterator<Item = NodeName>) {
        for node in self.signal(nodes, Signal::KILL) {
            let process = self.processes.borrow_mut().remove(&node);
            process.expect("it ran").wait().expect("it is a child");
        }
    }

    /// Sends `SIGTERM` to running nodes, which must exit with success.
    pub async fn stop_nodes(&self, nodes: impl IntoIterator<Item = NodeName>) {
        for node in self.signal(nodes, Signal::TERM) {
            let look = async || {
                self.processes
                    .borrow_mut()
                    .get_mut(&node)?
                    .try_wait()
                    .ok()?
            };
            let status = eventually(&format!("{node} stops"), TIMEOUT, look, Option::is_some).await;
            assert!(status.is_some_and(|it| it.success()), "{node}: {status:?}");
            self.processes.borrow_mut().remove(&node);
        }
    }

    /// Returns the nodes that got the signal.
    fn signal(&self, nodes: impl IntoIterator<Item = NodeName>, signal: Signal) -> Vec<NodeName> {
        let mut signalled = Vec::new();
        for node in nodes {
            let mut processes = self.processes.borrow_mut();
            let process = processes.get_mut(&node);
            let process = process.unwrap_or_else(|| panic!("{node} was not started"));
            let status = process.try_wait().expect("it is a child");
            assert_eq!(status, None, "{node} has exited by itself");
            kill_process(Pid::from_child(process), signal).expect("it is a child");
            signalled.push(node);
        }
        signalled
    }

    /// Kills a node and deletes its data. Later configuration files do not list it.
    pub fn delete_node(&self, node: NodeName) {
        self.kill_nodes([node]);
        self.peer_ports.borrow_mut().remove(&node);
        std::fs::remove_dir_all(self.data_dir(node)).expect("the node had data");
    }

    /// Runs a `meridian` command. Returns its output, or its error message.
    pub async fn run(&self, arguments: &str) -> Result<String, String> {
        let mut command = self.command(&self.program);
        command.args(arguments.split(' '));
        let ended = tokio::task::spawn_blocking(move || command.output()).await;
        let ended = ended.expect("it does not panic");
        let ended = ended.expect("the binary can be run");
        let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
        match ended.status.success() {
            true => Ok(text(&ended.stdout)),
            false => Err(text(&ended.stderr)),
        }
    }

    /// A command in the cluster's directory, without the caller's `MERIDIAN_*` variables.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("MERIDIAN_") {
                command.env_remove(name);
            }
        }
        command.current_dir(self.directory()).stdin(Stdio::null());
        command
    }

    /// The process IDs of the running nodes.
    pub fn pids(&self) -> Vec<u32> {
        self.processes.borrow().values().map(Child::id).collect()
    }

    /// What nodes have sent to nodes, by the sender's region and the receiver's.
    /// Nothing unless the cluster is overheard.
    pub fn messages(&self) -> BTreeMap<(&'static str, &'static str), Vec<u8>> {
        self.relays
            .as_ref()
            .map(Relays::carried)
            .unwrap_or_default()
    }

    /// The port of the first cluster endpoint.
    pub fn first_port(&self) -> u16 {
        self.ports.cluster_endpoint(REGIONS[0])
    }

    /// `host:port` of the cluster endpoint that a region's first node serves.
    pub fn front_door(&self, region: &str) -> String {
        loopback(self.ports.cluster_endpoint(region))
    }

    /// `host:port` at which a node listens for clients.
    pub fn address(&self, node: NodeName) -> String {
        loopback(self.ports.node_endpoint(node))
    }

    /// `host:port` at which a node listens for other nodes.
    pub fn peer_address(&self, node: NodeName) -> String {
        loopback(self.peer_ports.borrow()[&node])
    }

    /// Where the cluster's files are, and where its processes run.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Where a node keeps its Raft log and its snapshots.
    pub fn data_dir(&self, NodeName { region, id }: NodeName) -> PathBuf {
        self.directory().join(format!("data/{region}/node-{id}"))
    }

    /// What a node has printed.
    pub fn log_file(&self, NodeName { region, id }: NodeName) -> PathBuf {
        self.directory().join(format!("log/{region}-{id}.log"))
    }

    fn config_file(&self, NodeName { region, id }: NodeName) -> PathBuf {
        self.directory().join(format!("{region}-{id}.toml"))
    }
}

fn loopback(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

impl Drop for LocalCluster {
    fn drop(&mut self) {
        for (node, process) in self.processes.get_mut() {
            if let Err(error) = process.kill().and_then(|()| process.wait()) {
                eprintln!("killing {node}: {error}");
            }
        }
        if std::thread::panicking() {
            self.directory.disable_cleanup(true);
            eprintln!("logs and data are kept in {}", self.directory().display());
        }
    }
}
