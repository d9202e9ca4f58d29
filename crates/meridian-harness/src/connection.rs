//! One cluster, as the steps of a scenario reach it.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use anyhow::{Context, anyhow};
use meridian_client::{Cluster, Region};
use meridian_kms::{KeyRef, Operation, Request, Response};
use meridian_node::{CallInterceptor, EmulatedClock, RunningCluster};
use meridian_proto::v1::{AddFaultRequest, Fault, SkipTimeRequest};

/// Clients for a cluster and, if it runs in this process, for its nodes.
#[derive(Clone)]
pub struct Connection {
    pub(crate) client: Cluster,
    /// Direct access to a cluster in this process.
    pub(crate) local: Option<CallInterceptor>,
    /// The clock of that cluster. For any other, only a `skip` step makes it jump.
    pub(crate) clock: EmulatedClock,
    /// A client for each node's own port, by region and node ID.
    nodes: BTreeMap<(String, u64), Region>,
}

impl Connection {
    /// To a cluster in another process.
    pub fn remote(client: Cluster) -> Connection {
        Connection {
            client,
            local: None,
            clock: EmulatedClock::default(),
            nodes: BTreeMap::new(),
        }
    }

    /// To a cluster in this process. Its calls do not count as the application's.
    ///
    /// # Errors
    /// The cluster does not accept the connection.
    pub async fn local(cluster: &RunningCluster) -> anyhow::Result<Connection> {
        let endpoint = format!("http://{}", reachable(cluster.front_door()));
        let client = Cluster::connect_to(&endpoint, None).await?;
        let client = client.for_harness(Arc::new(cluster.chaos()));
        let mut nodes = BTreeMap::new();
        for region in cluster.regions() {
            let name = region.name.as_str();
            for node in &region.nodes {
                let direct = client.through(reachable(node.address))?.region(name)?;
                nodes.insert((name.to_owned(), node.id), direct);
            }
        }
        Ok(Connection {
            client,
            local: Some(cluster.interceptor()),
            clock: cluster.interceptor().clock().clone(),
            nodes,
        })
    }

    /// A client for a region, or for one node of it.
    pub(crate) fn region(&self, name: &str, node: Option<u64>) -> anyhow::Result<Region> {
        let Some(node) = node else {
            return self.client.region(name);
        };
        let found = self.nodes.get(&(name.to_owned(), node)).cloned();
        found.ok_or_else(|| anyhow!("{name} has no node {node}"))
    }

    /// Lets time pass for the cluster, and for the timeline.
    pub(crate) async fn skip_time(&self, milliseconds: u64) -> anyhow::Result<()> {
        let response = self
            .client
            .skip_time(SkipTimeRequest { milliseconds })
            .await?;
        if self.local.is_none() {
            self.clock.jump_to(
                self.clock
                    .skipped_ms()
                    .saturating_add_unsigned(milliseconds),
            );
        }
        response.incomplete.map_or(Ok(()), |why| {
            Err(anyhow!("a region has not caught up: {why}"))
        })
    }

    /// Starts a fault. In this process it also waits until crashed nodes are down.
    pub(crate) async fn add_fault(&self, fault: Fault) -> anyhow::Result<()> {
        let Some(local) = &self.local else {
            let fault = Some(fault);
            self.client.add_fault(AddFaultRequest { fault }).await?;
            return Ok(());
        };
        let added = local.add_fault(fault).await;
        added.map_err(|status| anyhow!("{}", status.message()))
    }
}

/// Calls an operation that needs only a key, as the root user of the key's account. The inner error
/// is the region's refusal.
pub(crate) async fn call_as_key_owner(
    cluster: &CallInterceptor,
    region: &str,
    operation: &str,
    key: KeyRef,
) -> anyhow::Result<Result<Response, String>> {
    let operation = Operation::from_name(operation).context("unknown operation")?;
    let body = serde_json::json!({ "KeyId": key.id.to_string() }).to_string();
    let request = Request::decode_json(operation, &serde_json::from_str(&body)?)?;
    let answer = cluster.call(&region.parse()?, key.account, request).await;
    Ok(answer.map_err(|error| error.to_string()))
}

/// The address at which this machine reaches a listener.
fn reachable(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    address
}
