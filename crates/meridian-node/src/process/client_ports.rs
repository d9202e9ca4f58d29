//! The ports on which one node serves clients. They stay open when a reset replaces the node,
//! and while the only node of a process is down.

use std::net::SocketAddr;
use std::sync::{Arc, PoisonError, RwLock};

use meridian_api::{Cluster, Kms, Scope};
use meridian_kms::RegionName;
use meridian_kms::iam::IssuedKey;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinSet;

use crate::config::node_config::NodeConfig;
use crate::peers::listener::{bind, serve};
use crate::peers::remote_kms::RemoteKms;
use crate::process::crashed_node::CrashedNode;
use crate::process::shared::Process;
use crate::routing::all_regions::AllRegions;
use crate::routing::waiting_node::node_or_successor;
use crate::serving::kms::NodeKms;

/// What a starting node gets its clients from.
pub enum Clients {
    /// A port that nobody serves yet.
    Bound(TcpListener),
    /// The ports of the node that it replaces.
    Served(ClientPorts),
}

/// The ports close with the last clone.
#[derive(Clone)]
pub struct ClientPorts {
    /// The address of the node's own port.
    pub address: SocketAddr,
    node: Arc<OneNode>,
    servers: Arc<Mutex<JoinSet<()>>>,
    closing: watch::Sender<bool>,
}

impl Clients {
    /// Sends all requests to this node from now on.
    ///
    /// # Errors
    /// The address of its front door is taken.
    pub async fn serve(
        self,
        process: &Process,
        config: &NodeConfig,
        kms: NodeKms,
    ) -> anyhow::Result<ClientPorts> {
        let listener = match self {
            Clients::Bound(listener) => listener,
            Clients::Served(ports) => {
                *ports.node.0.write().unwrap_or_else(PoisonError::into_inner) = kms;
                return Ok(ports);
            }
        };
        let ports = ClientPorts {
            address: listener.local_addr()?,
            node: Arc::new(OneNode(RwLock::new(kms), process.regions.clone())),
            servers: Arc::default(),
            closing: watch::Sender::new(false),
        };
        let own: Arc<dyn Cluster> = ports.node.clone();
        let mut served = vec![(listener, own, Scope::Region(config.region.to_string()))];
        if let Some(address) = &config.front_door {
            served.push((
                bind(address).await?,
                process.regions.clone(),
                Scope::Cluster,
            ));
        }
        for (listener, cluster, scope) in served {
            let port = process.port(cluster, scope, Some(config.node_id), config.allow_chaos);
            let serving = serve(process.clients(listener), port, ports.closing.subscribe());
            ports.servers.lock().await.spawn(serving);
        }
        Ok(ports)
    }
}

impl ClientPorts {
    /// Accepts no more connections.
    pub fn begin_closing(&self) {
        self.closing.send_replace(true);
    }

    /// Waits until the requests under way are answered, after `begin_closing`.
    pub async fn drained(&mut self) {
        let mut servers = self.servers.lock().await;
        while servers.join_next().await.is_some() {}
    }

    /// Closes the ports and their connections at once.
    pub async fn close(&mut self) {
        self.servers.lock().await.shutdown().await;
    }
}

/// Every request to a node's own port goes to that node.
struct OneNode(RwLock<NodeKms>, Arc<AllRegions>);

impl OneNode {
    fn kms(&self) -> NodeKms {
        let kms = self.0.read().unwrap_or_else(PoisonError::into_inner);
        kms.clone()
    }
}

impl Cluster for OneNode {
    fn region(&self, name: &str) -> Option<(RegionName, Arc<dyn Kms>)> {
        let kms = self.kms();
        let own = kms.node().region.clone();
        if name != own.as_str() {
            return None;
        }
        let kms = match is_crashed(&kms) {
            true => Arc::new(CrashedNode(kms.node().site())),
            false => node_or_successor(self.1.local(&own), kms),
        };
        Some((own, kms))
    }

    fn regions(&self) -> Vec<String> {
        vec![self.kms().node().region.to_string()]
    }

    fn home(&self) -> Option<Arc<dyn Kms>> {
        let kms = self.kms();
        if is_crashed(&kms) {
            return Some(Arc::new(CrashedNode(kms.node().site())));
        }
        let region = kms.node().directory.home().clone();
        Some(match self.1.local(&region) {
            local if region == kms.node().region => node_or_successor(local, kms),
            Some(home) => home,
            None => Arc::new(RemoteKms {
                site: self.1.site(&region),
            }),
        })
    }

    fn has_identity_fault(&self, region: &str) -> bool {
        self.1.has_identity_fault(region)
    }

    fn holder(&self, _: &str, id: &str, token: Option<&str>) -> Option<IssuedKey> {
        Some(self.kms())
            .filter(|it| !is_crashed(it))?
            .holder(id, token)
    }
}

/// Under `meridian up`, a stopped node with open ports is being reset.
fn is_crashed(kms: &NodeKms) -> bool {
    kms.node().group.is_stopping() && !kms.node().directory.is_in_process()
}
