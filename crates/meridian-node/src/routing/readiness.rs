//! Whether to send clients to a port or a region. `GET /ready` and gRPC health both report this.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::{BoxFuture, ready};
use futures::stream::FuturesUnordered;
use meridian_api::RegionHealth;
use meridian_emulators::localstack::InitScripts;
use meridian_kms::RegionName;
use meridian_proto::node::v1::CheckReadyRequest;
use tokio::time::{Instant, timeout, timeout_at};

use crate::members::survey::describe;
use crate::peers::directory::Directory;
use crate::routing::all_regions::AllRegions;
use crate::routing::new_region::NewRegion;
use crate::seeding::progress::Seeding;
use crate::state::raft_node::RaftNode;

/// Below the default timeout of a Kubernetes probe.
const ANSWER_WITHIN: Duration = Duration::from_millis(800);

const NO_LEADER: &str = "no leader";
const NO_SEED: &str = "no seed yet";

#[derive(Clone)]
pub struct Readiness {
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    pub seeding: Arc<Seeding>,
    pub init_scripts: Arc<InitScripts>,
}

impl Readiness {
    /// Checks one region, or else the cluster endpoint. The error is the status to report.
    pub async fn check(&self, region: Option<&RegionName>) -> Result<(), &'static str> {
        match region {
            Some(region) => self.check_region(region).await?,
            None => self.check_cluster_endpoint().await?,
        }
        match self.init_scripts.are_completed() {
            true => Ok(()),
            false => Err("init scripts are running"),
        }
    }

    async fn check_cluster_endpoint(&self) -> Result<(), &'static str> {
        for name in self.regions.here().keys() {
            // That of `meridian up` must stay reachable while a fault keeps regions down, or nobody
            // could end the fault.
            if !self.directory.is_in_process() {
                self.check_region(name).await?;
            } else if !self.seeding.is_done(name) {
                return Err(NO_SEED);
            }
        }
        Ok(())
    }

    async fn check_region(&self, name: &RegionName) -> Result<(), &'static str> {
        if let Some(region) = self.regions.local(name) {
            let kms = region.pick().ok_or("not running")?;
            return check_node(kms.node(), &self.seeding).await;
        }
        let starts_on_first_use = NewRegion::of(name.as_str(), self.regions.starter()).is_some();
        match starts_on_first_use || self.has_ready_node(name).await {
            true => Ok(()),
            false => Err(NO_LEADER),
        }
    }

    /// Asks the nodes of a region that other processes serve.
    async fn has_ready_node(&self, region: &RegionName) -> bool {
        let is_ready = |address: String| async move {
            match self.directory.client(&address) {
                Ok(mut client) => client.check_ready(CheckReadyRequest {}).await.is_ok(),
                Err(_) => false,
            }
        };
        let addresses = self.directory.to_ask(region).into_iter();
        let answers: FuturesUnordered<_> = addresses.map(is_ready).collect();
        timeout(ANSWER_WITHIN, answers.any(ready)).await == Ok(true)
    }
}

impl RegionHealth for Readiness {
    fn is_serving<'a>(&'a self, region: &'a RegionName) -> BoxFuture<'a, bool> {
        Box::pin(async move { self.check(Some(region)).await.is_ok() })
    }
}

/// Whether one node can serve its region.
pub async fn check_node(node: &RaftNode, seeding: &Seeding) -> Result<(), &'static str> {
    if node.directory.own_problem.get().is_some() {
        return Err("rejects requests");
    }
    check_leader(node).await?;
    match seeding.is_done(&node.region) || is_leader_seeded(node).await {
        true => Ok(()),
        false => Err(NO_SEED),
    }
}

/// A linearizable read shows that a majority has a leader, and that this node has everything that
/// the leader has committed.
async fn check_leader(node: &RaftNode) -> Result<(), &'static str> {
    let deadline = Instant::now() + ANSWER_WITHIN;
    let index = async {
        node.resumed().await;
        // Like a request, it tries again after a late heartbeat.
        while Instant::now() < deadline {
            match node.read_index(deadline).await {
                None => node.pause(deadline).await,
                index => return index,
            }
        }
        None
    };
    let index = timeout_at(deadline, index).await;
    let index = index.ok().flatten().ok_or(NO_LEADER)?;
    let left = deadline.saturating_duration_since(Instant::now());
    match node.wait_applied(index, left).await {
        true => Ok(()),
        false => Err("catching up"),
    }
}

/// Only the leader's process knows whether the region has the keys of the seed file.
async fn is_leader_seeded(node: &RaftNode) -> bool {
    let leader = node.known_leader().map(|(id, _)| id);
    let nodes = node.directory.nodes(&node.region);
    let Some(leader) = nodes.iter().find(|it| Some(it.id) == leader) else {
        return false;
    };
    let answer = describe(&node.directory, leader).await;
    answer.and_then(|it| it.status).is_some_and(|it| it.seeded)
}
