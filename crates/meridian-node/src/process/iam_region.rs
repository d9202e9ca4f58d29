//! Keeps IAM writes in one region when regions are added to the configuration. Otherwise old and new
//! nodes would write to different regions, whose changes overwrite each other.

use std::path::Path;

use anyhow::{Context as _, bail};
use meridian_input::file::read_text;
use meridian_input::limits::CONFIGURATION_FILE;
use meridian_kms::RegionName;

use crate::disk::durable;
use crate::members::exchange::describe_all;
use crate::peers::directory::Directory;

const FILE: &str = "iam-region";

/// The name of the region follows.
const FORMAT: &str = "meridian-iam-region-v1 ";

/// Takes the region from the data directory, or else from the running nodes, or else from the
/// configuration.
///
/// # Errors
/// A running node uses another region than the stored one, or the file cannot be written.
pub async fn load(directory: &Directory, data_dir: Option<&Path>) -> anyhow::Result<()> {
    let configured = |name: &str| directory.names().into_iter().find(|it| it.as_str() == name);
    let path = data_dir.map(|it| it.join(FILE));
    let text = path
        .as_ref()
        .and_then(|it| read_text(it, CONFIGURATION_FILE).ok());
    let stored = text.and_then(|it| configured(it.strip_prefix(FORMAT)?.trim()));
    let peers = match directory.all().len() {
        1 => Vec::new(),
        _ => describe_all(directory).await,
    };
    let used: Vec<RegionName> = peers
        .iter()
        .filter_map(|it| configured(&it.iam_region))
        .collect();
    if let (Some(own), Some(other)) = (&stored, used.first())
        && !used.contains(own)
    {
        bail!(
            "this node sends IAM writes to {own}, but the running nodes send them to {other}, \
             because a region was added while the others were down: stop the nodes of the new \
             region, delete the file `{FILE}` in their data directories, and start them last"
        );
    }
    if let Some(region) = stored.as_ref().or(used.first()) {
        directory.keep_home(region.clone());
    }
    if let (Some(path), None) = (path, stored) {
        let text = format!("{FORMAT}{}\n", directory.home());
        let written = durable::replace_file(&path, text.as_bytes());
        written.with_context(|| format!("writing {}", path.display()))?;
    }
    Ok(())
}
