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

/// The version, a space and the name of the region follow.
const FORMAT: &str = "meridian-iam-region-v";
const VERSION: &str = "1";

const FIRST_PAUSE: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Before the node starts: takes the region from the data directory, or else from the running nodes.
pub async fn load(directory: &Directory, data_dir: Option<&Path>) -> anyhow::Result<()> {
    let stored = data_dir.map(read).transpose()?.flatten();
    if let Some(region) = stored.and_then(|it| configured(directory, &it)) {
        directory.keep_home(region);
        return Ok(());
    }
    if directory.all().len() > 1 {
        ask_peers(directory).await;
    }
    save(directory.home(), data_dir);
    Ok(())
}

/// `None` if the file is missing or damaged, since the other nodes know the region too.
fn read(data_dir: &Path) -> anyhow::Result<Option<String>> {
    let path = data_dir.join(FILE);
    let text = read_text(&path, CONFIGURATION_FILE).unwrap_or_default();
    let versioned = text.strip_prefix(FORMAT);
    match versioned.and_then(|it| it.split_once(char::is_whitespace)) {
        Some((VERSION, region)) => Ok(Some(region.trim().to_owned())),
        Some(_) => anyhow::bail!(
            "{} has an unknown format: use the later release that wrote it",
            path.display()
        ),
        None => Ok(None),
    }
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
            return save(directory.home(), data_dir.as_deref());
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

fn save(region: &RegionName, data_dir: Option<&Path>) {
    let text = format!("{FORMAT}{VERSION} {region}\n");
    if let Some(path) = data_dir.map(|it| it.join(FILE))
        && let Err(error) = durable::replace_file(&path, text.as_bytes())
    {
        tracing::warn!(%error, "cannot write {}", path.display());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_read_and_written_in_version_1() {
        let directory = tempfile::tempdir().unwrap();
        let (data_dir, path) = (directory.path(), directory.path().join("iam-region"));
        assert_eq!(read(data_dir).unwrap(), None);
        save(&"eu-west-1".parse().unwrap(), Some(data_dir));
        let golden = "meridian-iam-region-v1 eu-west-1\n";
        assert_eq!(std::fs::read_to_string(&path).unwrap(), golden);
        assert_eq!(read(data_dir).unwrap().unwrap(), "eu-west-1");
        std::fs::write(&path, &golden[..10]).unwrap();
        assert_eq!(read(data_dir).unwrap(), None);
        std::fs::write(&path, golden.replace("v1", "v99")).unwrap();
        let error = read(data_dir).unwrap_err().to_string();
        assert!(
            error.contains("iam-region has an unknown format"),
            "{error}"
        );
    }
}
