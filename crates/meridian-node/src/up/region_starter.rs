//! Starts another region, with all its nodes, in a running cluster.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::future::BoxFuture;
use meridian_api::{Cluster as _, Kms, Scope};
use meridian_kms::RegionName;

use crate::config::node_config::NodeConfig;
use crate::disk::ownership::claim_nodes;
use crate::process::supervisor::{NewNode, RunningNodes};
use crate::routing::new_region::StartRegion;
use crate::topology::limits::check_region_count;
use crate::up::options::UpOptions;
use crate::up::ports::bind_region;

/// How long a region may take to find its first leader.
const LEADER_WITHIN: Duration = Duration::from_secs(10);

pub struct RegionStarter {
    options: UpOptions,
    nodes: Arc<RunningNodes>,
}

impl StartRegion for RegionStarter {
    fn has_region(&self, name: &RegionName) -> bool {
        !self.nodes.process.directory.nodes(name).is_empty()
    }

    fn nodes_per_region(&self) -> u64 {
        self.options.nodes_per_region
    }

    fn start<'a>(&'a self, name: &'a RegionName) -> BoxFuture<'a, anyhow::Result<Arc<dyn Kms>>> {
        Box::pin(self.start_and_wait(name))
    }
}

impl RegionStarter {
    /// Lets the cluster start regions for as long as the result lives.
    pub fn install(options: UpOptions, nodes: Arc<RunningNodes>) -> Arc<dyn StartRegion> {
        let slot = nodes.process.regions.starter().clone();
        let starter: Arc<dyn StartRegion> = Arc::new(RegionStarter { options, nodes });
        // A process has one cluster.
        let _ = slot.set(Arc::downgrade(&starter));
        starter
    }

    async fn start_and_wait(&self, name: &RegionName) -> anyhow::Result<Arc<dyn Kms>> {
        let exclusive = self.nodes.exclusive.lock().await;
        let process = &self.nodes.process;
        let regions = &process.regions;
        if regions.local(name).is_none() {
            tracing::info!(region = %name, "starting a new region for its first request");
            start_region(&self.options, &self.nodes, name).await?;
        }
        drop(exclusive);
        let region = regions
            .local(name)
            .context("the new region is not available yet")?;
        let leads = async {
            while !region.pick().is_some_and(|kms| kms.node().is_leader()) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let led = tokio::time::timeout(LEADER_WITHIN, leads).await;
        led.context("the region has no leader yet")?;
        // As the cluster endpoint sees it, so that an interceptor sees the first call too.
        let (_, kms) = regions
            .region(name.as_str())
            .context("the region no longer exists")?;
        Ok(kms)
    }
}

/// Starts another region of a cluster that runs.
///
/// # Errors
/// A file cannot be read or written, or there is no free port.
async fn start_region(
    options: &UpOptions,
    running: &RunningNodes,
    name: &RegionName,
) -> anyhow::Result<()> {
    anyhow::ensure!(!running.has_stopped(), "the cluster has stopped");
    let process = &running.process;
    let (at, nodes) = (process.directory.all().len(), options.nodes_per_region);
    check_region_count(at + 1)?;
    let (place, listeners) =
        bind_region(&options.settings.address(), at.try_into()?, name, nodes).await?;
    process.secrets.add(options.data_dir.as_deref(), name)?;
    if let Some(data_dir) = &options.data_dir {
        claim_nodes(&data_dir.join(name.as_str()), nodes)?;
    }
    let configs = place.nodes.iter();
    let configs: Vec<NodeConfig> = configs.map(|it| options.node_config(name, it)).collect();
    let others = process.directory.names();
    let others: Vec<String> = others.iter().map(ToString::to_string).collect();
    if let Some(recorder) = process.recorder() {
        recorder.add_region(name);
    }
    process.regions.add(&configs);
    process.directory.add(place.addresses());
    let started = async {
        let nodes = NewNode::listen_all(process, configs, listeners.nodes).await?;
        running.add(nodes).await
    };
    if let Err(error) = started.await {
        process.directory.remove(name);
        process.regions.remove(name);
        return Err(error);
    }
    process
        .faults
        .change(|it| it.region_joins(name.as_str(), &others));
    if let Some(region) = process.regions.local(name) {
        region.set_ready(true);
    }
    running.serve(listeners.region, Scope::Region(name.to_string()));
    Ok(())
}
