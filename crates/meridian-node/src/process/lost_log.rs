//! A node whose Raft log has lost entries recovers from the other nodes of its region, or does not start.

use std::time::Duration;

use futures::future::join_all;
use meridian_raft::{LostLog, OnLostLog};

use crate::config::node_config::NodeConfig;
use crate::disk::{applied_file, members_file};
use crate::members::survey::describe;
use crate::peers::directory::Directory;
use crate::peers::node_problem::RESTORE_FROM_FILES;

/// Enough for the other nodes to start at the same time.
const PEERS_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

const RESTORE_CLUSTER: &str = "run `meridian snapshot save FILE --data-dir DIR` on the cluster's data \
    directory, and start with `meridian up --from FILE --secrets-dir DIR/secrets --data-dir NEW_DIR`";

/// Has the log compared with the node's other files.
pub(super) fn check(config: &NodeConfig, directory: &Directory) -> OnLostLog {
    // Earlier releases wrote only the members.
    let reached = |it| applied_file::read(it).or(members_file::exists(it).then_some(0));
    let reached = config.data_dir.as_deref().and_then(reached);
    // Users delete a region's directory to start it empty, which leaves its state in the database.
    if config.is_new_region && reached.is_none() {
        return OnLostLog::Ignore;
    }
    OnLostLog::Refuse {
        reached,
        shares_state: directory.is_in_process(),
    }
}

/// Waits until enough other nodes have data for a recovery: one in every majority that includes this
/// node, or any one if the log is corrupt.
///
/// # Errors
/// Too few do. The error has the remedy.
pub(super) async fn wait_for_peers(
    lost: &LostLog,
    config: &NodeConfig,
    directory: &Directory,
) -> anyhow::Result<()> {
    let mut others = directory.nodes(&config.region);
    others.retain(|it| it.id != config.node_id);
    // A corrupt log is of no use where it is, so the node may wait for the rest while it runs.
    let needed = match lost.is_corrupt {
        true => 1,
        false => (others.len() + 1).div_ceil(2),
    };
    let found = async {
        loop {
            let asked: Vec<_> = others.iter().map(|it| describe(directory, it)).collect();
            let responses = join_all(asked).await.into_iter();
            let ends = responses.filter_map(|it| Some(it?.status?.last_log_index));
            let ends: Vec<u64> = ends.filter(|it| *it > 0).collect();
            if ends.len() >= needed && ends.iter().any(|it| *it >= lost.index) {
                return;
            }
            // real time: other processes start.
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    };
    // real time: other processes start.
    if !others.is_empty() && tokio::time::timeout(PEERS_TIMEOUT, found).await.is_ok() {
        tracing::error!("{lost}: recovering from the other nodes");
        return Ok(());
    }
    if directory.is_in_process() {
        anyhow::bail!("{lost}. To keep the keys that are left, {RESTORE_CLUSTER}");
    }
    let peers = match others.is_empty() {
        true => "A single-node region has no other copy".to_owned(),
        false => {
            format!("It can recover once {needed} of the region's other nodes run with their data")
        }
    };
    let remedy = match lost.has_data {
        true => format!("To keep what this node has left, {RESTORE_FROM_FILES}"),
        false => "This node has no data left: restore a backup, or empty its data directory to start without keys".to_owned(),
    };
    anyhow::bail!("{lost}. {peers}. {remedy}")
}
