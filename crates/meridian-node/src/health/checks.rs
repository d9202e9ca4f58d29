//! Chooses the nodes whose health counts for a region, a member or a port.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::{BoxFuture, join_all};
use futures::stream::FuturesUnordered;
use meridian_api::{Auditor as _, RegionHealth};
use meridian_emulators::localstack::InitScripts;
use meridian_kms::RegionName;
use meridian_proto::node::v1::CheckHealthRequest;
use meridian_proto::v1::Health;
use meridian_raft::{NodeId, ROUND_TRIP_MAX};
use tokio::time::timeout;

use crate::audit::audit_log::AuditLog;
use crate::health::node::{CHECK_TIMEOUT, check_node};
use crate::health::result::{NO_LEADER, NO_SEED, NOT_RUNNING};
use crate::peers::directory::Directory;
use crate::routing::all_regions::AllRegions;
use crate::routing::new_region::NewRegion;
use crate::seeding::progress::Seeding;
use crate::topology::node_name::node_name;

/// Like a request, a check waits for a reset to finish.
const RESET_WAIT: Duration = Duration::from_millis(500);

/// The health checks of one port.
#[derive(Clone)]
pub struct HealthChecks {
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    pub seeding: Arc<Seeding>,
    pub init_scripts: Arc<InitScripts>,
    pub audit: Option<Arc<AuditLog>>,
    /// Set if all requests to the port go to this node.
    pub node: Option<NodeId>,
}

impl HealthChecks {
    /// Each region is as healthy as its healthiest node.
    pub async fn all_regions(&self) -> Vec<(RegionName, Health)> {
        let names = self.directory.names();
        let checks: Vec<_> = names.iter().map(|it| self.region(it)).collect();
        let results = join_all(checks).await;
        names.into_iter().zip(results).collect()
    }

    async fn region(&self, name: &RegionName) -> Health {
        self.with_audit_log(match self.directory.is_in_process() {
            true => self.local(name, None).await,
            false => self.any_member(name).await,
        })
    }

    /// The regions of this process, each at the node that its cluster endpoint would use.
    pub async fn local_regions(&self) -> Vec<(RegionName, Health)> {
        let regions = self.regions.here();
        let checks: Vec<_> = regions.keys().map(|it| self.local(it, None)).collect();
        let results = join_all(checks).await.into_iter();
        regions
            .into_keys()
            .zip(results.map(|it| self.with_audit_log(it)))
            .collect()
    }

    /// For requests to a region that arrive at this port.
    pub async fn port(&self, region: &RegionName) -> Health {
        let health = if self.regions.local(region).is_some() {
            self.local(region, self.node).await
        } else if NewRegion::of(region.as_str(), self.regions.starter()).is_some() {
            Health::ok()
        } else {
            self.any_member(region).await
        };
        self.with_init_scripts(self.with_audit_log(health))
    }

    /// Whether a cluster endpoint belongs in a load balancer. That of `meridian up` stays there while
    /// a fault keeps regions down, or nobody could end the fault. That of a node stays while it reads.
    pub async fn cluster_endpoint(&self) -> Health {
        for name in self.regions.here().keys() {
            if !self.directory.is_in_process() {
                let health = self.local(name, None).await;
                if !health.reads {
                    return health;
                }
            } else if !self.seeding.is_done(name) {
                return Health::down(NO_SEED, format!("{name} is still loading the seed file"));
            }
        }
        self.with_init_scripts(Health::ok())
    }

    /// `None` if the node does not respond.
    pub async fn member(&self, peer_address: &str) -> Option<Health> {
        let mut client = self.directory.client(peer_address).ok()?;
        let response = client.check_health(CheckHealthRequest {});
        let response = timeout(CHECK_TIMEOUT + ROUND_TRIP_MAX, response).await;
        Some(self.with_audit_log(response.ok()?.ok()?.into_inner().into()))
    }

    async fn local(&self, name: &RegionName, node: Option<NodeId>) -> Health {
        let region = self.regions.local(name);
        if let Some(region) = &region {
            let _ = timeout(RESET_WAIT, region.ready()).await;
        }
        match region.and_then(|it| node.map_or_else(|| it.pick(), |id| it.node(id))) {
            Some(kms) => check_node(kms.node(), &self.seeding).await,
            None => Health::down(
                NOT_RUNNING,
                match node {
                    Some(id) => format!("{} is not running", node_name(name, id)),
                    None => format!("no node of {name} is running in this process"),
                },
            ),
        }
    }

    async fn any_member(&self, region: &RegionName) -> Health {
        let mut checks = FuturesUnordered::new();
        for address in self.directory.to_ask(region) {
            checks.push(async move { (self.member(&address).await, address) });
        }
        let mut failures = Vec::new();
        while let Some((health, address)) = checks.next().await {
            match health {
                // Writes fare the same at all nodes that reach the leader.
                Some(health) if health.reads || health.status == NO_SEED => {
                    self.directory.peer_health.answered(&address);
                    return health;
                }
                health => failures.extend(health),
            }
        }
        // The cause of a node that looks for a leader covers the other nodes too.
        let cause = failures
            .into_iter()
            .min_by_key(|it| (it.status != NO_LEADER, it.message.clone()));
        cause.unwrap_or_else(|| Health::down(NO_LEADER, format!("no node of {region} responds")))
    }

    /// The process that receives a request writes its audit record.
    fn with_audit_log(&self, health: Health) -> Health {
        match self.audit.as_ref().map(|it| it.ready()) {
            Some(Err(error)) if health.reads => {
                let message = format!("cannot write the audit log: {error}");
                Health::down("audit log failed", message)
            }
            _ => health,
        }
    }

    fn with_init_scripts(&self, health: Health) -> Health {
        match health.is_ok() && !self.init_scripts.are_completed() {
            true => Health::down("init scripts are running", "the cluster is still starting"),
            false => health,
        }
    }
}

impl RegionHealth for HealthChecks {
    fn is_serving<'a>(&'a self, region: &'a RegionName) -> BoxFuture<'a, bool> {
        Box::pin(async move { self.port(region).await.is_ok() })
    }
}
