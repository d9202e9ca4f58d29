//! `NodeProcesses`: `meridian node` processes that are created, moved and deleted one by one.
//! Unlike in [`LocalCluster`](crate::LocalCluster), each has a configuration file of its own, which
//! lists the nodes that existed when it was written.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use crate::binary::binary;
use crate::client::Client;
use crate::entrances::Entrances;
use crate::gauges::Gauges;
use crate::http;
use crate::node_name::{NodeName, REGIONS};
use crate::ports::{PortBlock, USED};

/// Node IDs go from 1 to this.
const ID_MAX: u16 = 5;
/// The offset of the first peer port. Below it are the cluster endpoint and the node endpoints.
const PEER_PORTS: u16 = 1 + ID_MAX * REGIONS.len() as u16;

/// The processes are killed when this is dropped.
pub struct NodeProcesses {
    directory: TempDir,
    ports: PortBlock,
    /// The node that serves the cluster endpoint.
    door: NodeName,
    /// Lines for every configuration file.
    settings: String,
    peer_addresses: RefCell<BTreeMap<NodeName, String>>,
    processes: RefCell<BTreeMap<NodeName, Child>>,
}

impl NodeProcesses {
    /// Starts a cluster of these nodes. The last one serves the cluster endpoint.
    pub async fn start(founders: &[NodeName], settings: &str) -> NodeProcesses {
        let cluster = NodeProcesses {
            directory: TempDir::with_prefix("meridian-").expect("a directory can be made"),
            ports: PortBlock::take(),
            door: *founders.last().expect("a cluster has a node"),
            settings: settings.to_owned(),
            peer_addresses: RefCell::default(),
            processes: RefCell::default(),
        };
        let (regions, nodes) = (REGIONS.join(","), ID_MAX);
        let create =
            format!("secrets create --dir . --regions {regions} --nodes-per-region {nodes}");
        cluster.run(&create).await.expect("secrets can be created");
        for node in founders {
            cluster.assign_address(*node);
        }
        for node in founders {
            cluster.configure(*node, false);
            cluster.start_node(*node);
        }
        cluster
    }

    /// Starts a node that is new, or one that was killed, at a new peer address, which is returned.
    /// No other node's configuration changes.
    pub fn start_at_new_address(&self, node: NodeName) -> String {
        self.assign_address(node);
        self.configure(node, true);
        self.start_node(node);
        self.peer_address(node)
    }

    /// It may be one that another node had before.
    fn assign_address(&self, node: NodeName) {
        let mut addresses = self.peer_addresses.borrow_mut();
        let draw = || self.at(rand::random_range(PEER_PORTS..USED));
        let free =
            std::iter::repeat_with(draw).find(|it| !addresses.values().any(|used| used == it));
        addresses.insert(node, free.expect("the search has no end"));
    }

    fn configure(&self, node: NodeName, joins: bool) {
        let NodeName { region, id } = node;
        let mut lines = vec![
            self.settings.clone(),
            format!("region = {region:?}\nnode_id = {id}\njoins = {joins}"),
            format!("listen = {:?}", self.address(node)),
            format!("peer_listen = {:?}", self.peer_address(node)),
            format!("data_dir = {:?}", self.file(node, "data")),
            format!("cluster_secret_file = \"cluster.key\"\nroot_key_file = \"{region}.key\""),
            format!("node_certificate_file = \"{region}-node-{id}.pem\""),
        ];
        if node == self.door {
            lines.push(format!("front_door = {:?}", self.at(0)));
        }
        for (NodeName { region, id }, address) in &*self.peer_addresses.borrow() {
            lines.push(format!(
                "[[regions.{region}]]\nid = {id}\naddress = {address:?}"
            ));
        }
        std::fs::write(self.file(node, "toml"), lines.join("\n")).expect("the file can be written");
    }

    /// Starts a node with the configuration that it has, and does not wait until it serves.
    pub fn start_node(&self, node: NodeName) {
        let mut log = OpenOptions::new();
        let log = log.create(true).append(true).open(self.file(node, "log"));
        let log = log.expect("the log can be opened");
        let mut command = self.command();
        command
            .args(["node", "--config"])
            .arg(self.file(node, "toml"));
        command.stdout(log.try_clone().expect("a file can be shared"));
        let process = command.stderr(log).spawn().expect("the binary can be run");
        let before = self.processes.borrow_mut().insert(node, process);
        assert!(before.is_none(), "{node} was running");
    }

    /// Sends `SIGKILL` to a node, which must not have ended by itself.
    pub fn kill_node(&self, node: NodeName) {
        let process = self.processes.borrow_mut().remove(&node);
        let mut process = process.unwrap_or_else(|| panic!("{node} was not started"));
        let ended = process.try_wait().expect("it is a child");
        assert_eq!(ended, None, "{node} has ended by itself");
        process.kill().expect("it is a child");
        process.wait().expect("it is a child");
    }

    /// Deletes the data of a node that was killed. Later configuration files do not list it.
    pub fn delete_node(&self, node: NodeName) {
        self.peer_addresses.borrow_mut().remove(&node);
        std::fs::remove_dir_all(self.file(node, "data")).expect("the node had data");
    }

    /// Runs `meridian` against the cluster endpoint. Returns its output, or its error message.
    pub async fn run(&self, arguments: &str) -> Result<String, String> {
        let mut command = self.command();
        command.env("MERIDIAN_ENDPOINT", format!("http://{}", self.at(0)));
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

    /// The cluster endpoint, and the node endpoints of these nodes of a region, running or not.
    pub fn entrances(&self, region: &'static str, ids: impl IntoIterator<Item = u64>) -> Entrances {
        let nodes = ids
            .into_iter()
            .map(|id| self.address(NodeName { region, id }));
        let addresses = nodes.chain([self.at(0)]);
        Entrances::new(addresses.map(|it| Client::new(region, &it)).collect())
    }

    /// What a node says of itself; nothing while it is down.
    pub async fn gauges(&self, node: NodeName) -> Option<Gauges> {
        let (_, page) = self.page(node, "/metrics").await?;
        Some(Gauges::parse(&page))
    }

    /// A page of a node, with its status code; nothing while it is down.
    pub async fn page(&self, node: NodeName, path: &str) -> Option<(u16, String)> {
        http::get(&self.address(node), path).await.ok()
    }

    /// `host:port` at which a node listens for other nodes.
    pub fn peer_address(&self, node: NodeName) -> String {
        self.peer_addresses.borrow()[&node].clone()
    }

    /// Where everything of the cluster is kept, and where its processes run.
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    fn address(&self, node: NodeName) -> String {
        let region = REGIONS.iter().position(|it| *it == node.region);
        let region = region.expect("it is one of the regions") as u16;
        assert!(node.id <= ID_MAX.into(), "{node} has no port");
        self.at(region * ID_MAX + node.id as u16)
    }

    fn at(&self, offset: u16) -> String {
        format!("127.0.0.1:{}", self.ports.first() + offset)
    }

    fn file(&self, node: NodeName, extension: &str) -> PathBuf {
        let name = format!("{}-{}.{extension}", node.region, node.id);
        self.directory().join(name)
    }

    fn command(&self) -> Command {
        let mut command = Command::new(binary());
        // Whoever runs the tests may have a cluster of their own.
        for (name, _) in std::env::vars_os() {
            if name.to_string_lossy().starts_with("MERIDIAN_") {
                command.env_remove(name);
            }
        }
        command.current_dir(self.directory()).stdin(Stdio::null());
        command
    }
}

impl Drop for NodeProcesses {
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
