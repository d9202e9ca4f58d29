//! Keeps IAM writes in one region when regions are added to the configuration. Otherwise old and new
//! nodes would write to different regions, whose changes overwrite each other.
//!
//! A node that uses another region than this configuration implies is older, so its choice wins.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use meridian_input::file::read_text;
use meridian_input::limits::CONFIGURATION_FILE;
use meridian_kms::RegionName;

use crate::disk::durable;
use crate::members::exchange::describe_all;
use crate::peers::directory::Directory;

const FILE: &str = "iam-region";

/// The name of the region follows.
const FORMAT: &str = "meridian-iam-region-v1 ";

const FIRST_PAUSE: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Before the node starts: takes the region from the data directory, or else from the running nodes.
pub async fn load(directory: &Directory, data_dir: Option<&Path>) {
    let text = data_dir.and_then(|it| read_text(&it.join(FILE), CONFIGURATION_FILE).ok());
    let stored = text.as_ref().and_then(|it| it.strip_prefix(FORMAT));
    if let Some(region) = stored.and_then(|it| configured(directory, it.trim())) {
        return directory.keep_home(region);
    }
    if directory.all().len() > 1 {
        ask_peers(directory).await;
    }
    save(directory, data_dir);
}

/// Goes on asking until every region has responded, since the older ones may start later.
pub async fn confirm(directory: Arc<Directory>, own: RegionName, data_dir: Option<PathBuf>) {
    let (mut waiting_for, mut pause) = (directory.names(), FIRST_PAUSE);
    waiting_for.retain(|it| *it != own);
    let before = directory.home().clone();
    while !waiting_for.is_empty() {
        let responded = ask_peers(&directory).await;
        if *directory.home() != before {
            tracing::warn!(
                "IAM writes now go to {}, as on the cluster's older nodes: check any IAM changes \
                 that were made through this node before",
                directory.home()
            );
            return save(&directory, data_dir.as_deref());
        }
        waiting_for.retain(|it| !responded.contains(&it.to_string()));
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 3 / 2);
    }
}

/// Returns the regions that have responded.
async fn ask_peers(directory: &Directory) -> Vec<String> {
    let mut responded = Vec::new();
    for peer in describe_all(directory).await {
        if let Some(region) = configured(directory, &peer.iam_region) {
            directory.keep_home(region);
        }
        responded.extend(peer.status.map(|it| it.region));
    }
    responded
}

fn configured(directory: &Directory, name: &str) -> Option<RegionName> {
    directory.names().into_iter().find(|it| it.as_str() == name)
}

fn save(directory: &Directory, data_dir: Option<&Path>) {
    let text = format!("{FORMAT}{}\n", directory.home());
    if let Some(path) = data_dir.map(|it| it.join(FILE))
        && let Err(error) = durable::replace_file(&path, text.as_bytes())
    {
        tracing::warn!(%error, "cannot write {}", path.display());
    }
}
