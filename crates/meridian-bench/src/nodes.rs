//! Three `meridian node` processes on loopback: one region, with durable writes and mutual TLS.

use std::fmt::Write as _;
use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use tokio::process::{Child, Command};

use crate::http1::Http1;

/// The region that the nodes serve.
pub const REGION: &str = "us-east-1";

/// How long three nodes may take to elect a leader.
const LEADER_WITHIN: Duration = Duration::from_secs(30);

/// Running nodes; they end with this value.
pub struct Nodes {
    nodes: Vec<Child>,
    leader_address: String,
}

/// One node's addresses for clients and for its peers.
pub struct Addresses {
    pub client: String,
    pub peer: String,
}

/// Free ports for three nodes, which have to know each other's before they start.
///
/// # Errors
/// No port is free.
pub fn free_addresses() -> anyhow::Result<Vec<Addresses>> {
    let listeners: Vec<TcpListener> = (0..6)
        .map(|_| TcpListener::bind("127.0.0.1:0"))
        .collect::<Result<_, _>>()?;
    let of_node = |pair: &[TcpListener]| {
        Ok(Addresses {
            client: pair[0].local_addr()?.to_string(),
            peer: pair[1].local_addr()?.to_string(),
        })
    };
    listeners.chunks(2).map(of_node).collect()
}

impl Nodes {
    /// Starts three nodes of a program with their files in a new directory.
    ///
    /// # Errors
    /// They do not start, or elect no leader.
    pub async fn start(program: &Path, directory: &Path) -> anyhow::Result<Nodes> {
        std::fs::create_dir(directory)?;
        let command = |arguments: &[&str]| {
            let mut command = Command::new(program);
            command
                .args(arguments)
                .current_dir(directory)
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .kill_on_drop(true);
            command
        };
        let secrets = ["secrets", "create", "--dir", "secrets", "--regions", REGION];
        let status = command(&secrets).status().await?;
        anyhow::ensure!(status.success(), "`meridian secrets create`: {status}");

        let addresses = free_addresses()?;
        let mut nodes = Vec::new();
        for (id, own) in (1..).zip(&addresses) {
            let file = format!("node-{id}.toml");
            std::fs::write(directory.join(&file), configuration(id, own, &addresses)?)?;
            nodes.push(command(&["node", "--config", &file]).spawn()?);
        }
        Ok(Nodes {
            nodes,
            leader_address: leader(&addresses).await?,
        })
    }

    /// Where the leader serves clients: `host:port`.
    pub fn leader_address(&self) -> &str {
        &self.leader_address
    }

    /// The nodes' process IDs.
    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().filter_map(Child::id).collect()
    }
}

fn configuration(id: u64, own: &Addresses, all: &[Addresses]) -> anyhow::Result<String> {
    let Addresses { client, peer } = own;
    let mut text = format!(
        r#"region = "{REGION}"
node_id = {id}
listen = "{client}"
peer_listen = "{peer}"
data_dir = "node-{id}"
fsync = "durable"
cluster_secret_file = "secrets/cluster.key"
root_key_file = "secrets/{REGION}.key"
node_certificate_file = "secrets/{REGION}-node-{id}.pem"
"#
    );
    for (id, Addresses { peer, .. }) in (1..).zip(all) {
        writeln!(text, "[[regions.{REGION}]]\nid = {id}\naddress = {peer:?}")?;
    }
    Ok(text)
}

/// Waits until all nodes answer and one leads, and gives its address.
async fn leader(addresses: &[Addresses]) -> anyhow::Result<String> {
    let until = Instant::now() + LEADER_WITHIN;
    loop {
        match leader_now(&addresses[0].client).await {
            Err(error) if Instant::now() > until => {
                return Err(error.context(format!("no leader after {LEADER_WITHIN:?}")));
            }
            Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
            found => return found,
        }
    }
}

async fn leader_now(address: &str) -> anyhow::Result<String> {
    let request = format!("GET /regions HTTP/1.1\r\nHost: {address}\r\n\r\n");
    let mut page = Http1::connect(address, request.into()).await?;
    let regions: serde_json::Value = serde_json::from_slice(page.send().await?)?;
    let region = &regions[0];
    let nodes = region["nodes"].as_array().context("no nodes are listed")?;
    let answering = nodes.iter().filter(|node| node["reachable"] == true);
    anyhow::ensure!(answering.count() == 3, "not all nodes answer: {region}");
    let leader = nodes.iter().find(|node| node["id"] == region["leader"]);
    let address = leader.and_then(|node| node["address"].as_str());
    Ok(address.context("no node leads")?.to_owned())
}
