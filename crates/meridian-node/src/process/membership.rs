//! What a node with a process to itself does to follow the members of the regions.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::admin::chaos_service::ChaosService;
use crate::config::node_config::NodeConfig;
use crate::disk::members_file;
use crate::members::exchange::{self, Announcements};
use crate::members::follow;
use crate::peers::directory::Directory;
use crate::process::iam_region;
use crate::state::raft_node::RaftNode;
use crate::topology::members::Source;
use crate::topology::node_name::node_name;

const FETCH_FAULTS_EVERY: Duration = Duration::from_secs(1);

/// Updates a directory that has only the configuration, before the node starts.
pub async fn load_members(directory: &Directory, config: &NodeConfig) {
    if let Some(saved) = config.data_dir.as_deref().and_then(members_file::read) {
        directory.restore(saved);
    }
    for (region, node) in directory.watch_members().borrow().overrides() {
        let (name, address) = (node_name(region, node.id), node.peer_address);
        tracing::warn!(
            "using the edited address of {name} in place of the one in its region's log: to \
             correct the log, run `meridian member update {name} --peer-address {address}`"
        );
    }
    let is_alone = directory.nodes(&config.region).len() == 1;
    if config.joins && is_alone && directory.members(&config.region).is_none() {
        // The region may have grown, and this node must not create it a second time.
        for members in exchange::ask_all(directory).await {
            directory.learn(members, Source::Cache);
        }
    }
}

/// `chaos` is absent if the node takes no faults.
pub fn spawn_tasks(
    tasks: &mut JoinSet<()>,
    node: &Arc<RaftNode>,
    config: &NodeConfig,
    announcements: Arc<Announcements>,
    chaos: Option<ChaosService>,
) {
    tasks.spawn(follow::run(node.clone()));
    tasks.spawn(exchange::run(node.clone(), announcements));
    tasks.spawn(iam_region::confirm(
        node.directory.clone(),
        node.region.clone(),
        config.data_dir.clone(),
    ));
    if let Some(data_dir) = &config.data_dir {
        tasks.spawn(follow::save(node.directory.clone(), data_dir.clone()));
    }
    if let Some(chaos) = chaos {
        tasks.spawn(fetch_faults(chaos));
    }
}

/// Only members are sent changes of the faults. So a node asks for them while it is none, and once
/// more when it has become one.
async fn fetch_faults(chaos: ChaosService) {
    let mut problem = chaos.directory.own_problem.watch();
    while problem.wait_for(Option::is_some).await.is_ok() {
        let is_solved = async { problem.wait_for(Option::is_none).await.is_ok() };
        let _ = tokio::time::timeout(FETCH_FAULTS_EVERY, is_solved).await;
        chaos.sync().fetch_all().await;
    }
}
