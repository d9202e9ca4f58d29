//! Three etcd nodes on loopback, to set durable writes against.

use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use prost::Message;
use tokio::process::{Child, Command};

use crate::grpc::{Unary, connect};
use crate::load::Client;

/// What to do where there is no etcd.
pub const HOW_TO_INSTALL: &str = "no `etcd` in PATH; on Debian: apt-get install etcd-server";

const PUT: &str = "/etcdserverpb.KV/Put";
const STATUS: &str = "/etcdserverpb.Maintenance/Status";

/// Bytes of a value: about as long as the log entry of a new key.
const VALUE_BYTES: usize = 256;

/// How long three nodes may take to agree on a leader.
const LEADER_WITHIN: Duration = Duration::from_secs(30);

/// Running nodes; they end with this value.
pub struct Etcd {
    nodes: Vec<Child>,
    leader_address: String,
}

/// `etcdserverpb.PutRequest`, as far as it is needed.
#[derive(Clone, PartialEq, Message)]
struct PutRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

/// `etcdserverpb.StatusResponse`, as far as it is needed.
#[derive(Clone, PartialEq, Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

/// `etcdserverpb.ResponseHeader`, as far as it is needed.
#[derive(Clone, PartialEq, Message)]
struct ResponseHeader {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

impl Etcd {
    /// Starts three nodes with their data below a directory; None if there is
    /// no etcd here.
    ///
    /// # Errors
    /// The nodes do not find a leader.
    pub async fn start(directory: &Path) -> anyhow::Result<Option<Etcd>> {
        let places = free_addresses()?;
        let named = || (1..).map(|id| format!("etcd-{id}")).zip(&places);
        let peers = named().map(|(name, place)| format!("{name}=http://{}", place.peer));
        let peers = peers.collect::<Vec<_>>().join(",");
        let mut nodes = Vec::new();
        for (name, place) in named() {
            match spawn(&name, place, &peers, directory) {
                Ok(node) => nodes.push(node),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
                Err(error) => return Err(error).context("starting etcd"),
            }
        }
        let leader_address = leader(&places).await?;
        Ok(Some(Etcd {
            nodes,
            leader_address,
        }))
    }

    /// Clients of the leader, each with a connection of its own.
    ///
    /// # Errors
    /// The leader does not answer.
    pub async fn clients(&self, count: usize) -> anyhow::Result<Vec<Put>> {
        let mut clients = Vec::new();
        for client in 0..count {
            let unary = Unary::new(connect(&self.leader_address).await?, PUT);
            clients.push(Put {
                unary,
                client: format!("{count}-{client}"),
                next: 0,
            });
        }
        Ok(clients)
    }

    /// The nodes' process IDs.
    pub fn pids(&self) -> Vec<u32> {
        self.nodes.iter().filter_map(Child::id).collect()
    }
}

/// A client that puts one new key after the other.
pub struct Put {
    unary: Unary,
    client: String,
    next: u64,
}

impl Client for Put {
    async fn call(&mut self) -> anyhow::Result<()> {
        self.next += 1;
        let key = format!("key/{}-{}", self.client, self.next);
        let value = Bytes::from_static(&[b'v'; VALUE_BYTES]);
        let put = PutRequest {
            key: key.into(),
            value,
        };
        self.unary
            .send(put.encode_to_vec().into())
            .await
            .map(|_| ())
    }
}

/// One node's addresses for clients and for its peers.
struct Addresses {
    client: String,
    peer: String,
}

/// Free ports for three nodes, which have to know each other's before they start.
fn free_addresses() -> anyhow::Result<Vec<Addresses>> {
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

fn spawn(name: &str, place: &Addresses, peers: &str, directory: &Path) -> std::io::Result<Child> {
    let (client, peer) = (
        format!("http://{}", place.client),
        format!("http://{}", place.peer),
    );
    Command::new("etcd")
        .args(["--name", name])
        .arg("--data-dir")
        .arg(directory.join(name))
        .args([
            "--listen-client-urls",
            &client,
            "--advertise-client-urls",
            &client,
        ])
        .args([
            "--listen-peer-urls",
            &peer,
            "--initial-advertise-peer-urls",
            &peer,
        ])
        .args(["--initial-cluster", peers, "--initial-cluster-state", "new"])
        .args(["--logger", "zap", "--log-level", "error"])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
}

/// Waits for the nodes to agree on a leader and gives its address.
async fn leader(places: &[Addresses]) -> anyhow::Result<String> {
    let until = Instant::now() + LEADER_WITHIN;
    while Instant::now() < until {
        for place in places {
            if let Ok(true) = leads(&place.client).await {
                return Ok(place.client.clone());
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    anyhow::bail!("etcd found no leader in {LEADER_WITHIN:?}")
}

async fn leads(address: &str) -> anyhow::Result<bool> {
    let mut status = Unary::new(connect(address).await?, STATUS);
    let status = StatusResponse::decode(status.send(Bytes::new()).await?)?;
    let member = status.header.unwrap_or_default().member_id;
    Ok(status.leader != 0 && status.leader == member)
}
