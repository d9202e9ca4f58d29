//! Converts an old data directory at start. The caller holds the lock of the directory.
//!
//! | | old | current |
//! |---|---|---|
//! | a node's log | sled, in `log/` | segment files, in `raft/log/` |
//! | its snapshot | one JSON document, in `snapshot` | records, in `raft/snapshot` |
//! | the files `owner` and `nodes` | one line | the same with a checksum |
//!
//! Log entries keep their bytes and their indexes, so that each node can convert by itself;
//! [`log_entry`](crate::log_entry) replays them. The old files are only read, and then moved.

mod old_node;
mod staging;

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use meridian_kms::RegionName;
use sha2::{Digest as _, Sha256};

use old_node::OldNode;
use staging::Staging;
pub use staging::is_backup;

/// Where a current node keeps its log and its snapshot.
const RAFT: &str = "raft";
const OWNER: &str = "owner";
const NODES: &str = "nodes";

/// Converts the data directory of `meridian node` if it is old. Returns where the old data is kept
/// if it was.
///
/// # Errors
/// The directory holds data that cannot be read. Nothing of it is changed then.
pub fn upgrade_node(directory: &Path, region: &RegionName) -> anyhow::Result<Option<PathBuf>> {
    staging::convert(directory, |staging| {
        if OldNode::is_in(directory) {
            return convert_node(directory, &staging.new_files()?, region, staging);
        }
        ensure!(
            directory.join(RAFT).exists() || regions_in(directory)?.is_empty(),
            "it holds the data of `meridian up`, which `meridian node` cannot use: \
             choose another directory"
        );
        Ok(())
    })
}

/// The same for the data directory of `meridian up`, which has a directory for each node.
///
/// # Errors
/// As [`upgrade_node`].
pub fn upgrade_cluster(directory: &Path) -> anyhow::Result<Option<PathBuf>> {
    staging::convert(directory, |staging| {
        let regions = regions_in(directory)?;
        ensure!(
            !regions.is_empty() || !has_data(directory),
            "it holds the data of `meridian node`, which `meridian up` cannot use: \
             choose another directory"
        );
        for (region, nodes) in regions {
            if nodes.iter().any(|node| OldNode::is_in(node)) {
                convert_region(directory, &region, &nodes, staging)?;
            }
        }
        Ok(())
    })
}

fn convert_region(
    root: &Path,
    region: &RegionName,
    nodes: &[PathBuf],
    staging: &mut Staging,
) -> anyhow::Result<()> {
    let from = root.join(region.as_str());
    let to = staging.new_files()?.join(region.as_str());
    fs::create_dir(&to)?;
    for node in nodes {
        let name = node.strip_prefix(&from)?;
        convert_node(node, &to.join(name), region, staging)?;
    }
    convert_note(&from.join(NODES), &to.join(NODES), 2)
}

fn convert_node(
    from: &Path,
    to: &Path,
    region: &RegionName,
    staging: &mut Staging,
) -> anyhow::Result<()> {
    ensure!(
        !from.join(RAFT).exists(),
        "found data from release 6ab203b, and data from a later release in {}. To convert the old \
         data, move every `{RAFT}` directory elsewhere. To use the newer data, move the `log` and \
         `snapshot` next to each of them elsewhere",
        from.join(RAFT).display()
    );
    let mut convert = || {
        let node = OldNode::lock(from)?;
        fs::create_dir_all(to)?;
        node.convert(&to.join(RAFT), region, &staging.scratch())?;
        staging.hold(node);
        convert_note(&from.join(OWNER), &to.join(OWNER), 4)
    };
    convert().with_context(|| format!("converting {} from release 6ab203b", from.display()))
}

/// Adds the checksum to a file of so many words. A missing one is written when the node starts.
fn convert_note(from: &Path, to: &Path, words: usize) -> anyhow::Result<()> {
    let text = match fs::read_to_string(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        text => text.with_context(|| format!("reading {}", from.display()))?,
    };
    let note = text.trim_end();
    let converted = match note.split(' ').count() {
        count if count == words => {
            format!("{note} {}\n", hex::encode(&Sha256::digest(note)[..4]))
        }
        // 909de28 has written it, after the user had deleted the old one.
        count if count == words + 1 => text,
        _ => bail!("{} is corrupt", from.display()),
    };
    Ok(fs::write(to, converted)?)
}

fn has_data(node: &Path) -> bool {
    node.join(RAFT).join("log").is_dir() || OldNode::is_in(node)
}

/// The regions that have data of any release in a directory of `meridian up`, each with the
/// directories of the nodes that do.
fn regions_in(directory: &Path) -> anyhow::Result<Vec<(RegionName, Vec<PathBuf>)>> {
    let mut regions = Vec::new();
    for (name, path) in subdirectories(directory)? {
        let Ok(region) = name.parse() else { continue };
        let nodes = subdirectories(&path)?.into_iter();
        // Not `node-1.damaged-1`, which the old release has given up and moved aside.
        let is_node = |name: &str| {
            name.strip_prefix("node-")
                .is_some_and(|id| id.parse::<u64>().is_ok())
        };
        let nodes = nodes.filter(|(name, path)| is_node(name) && has_data(path));
        let nodes: Vec<PathBuf> = nodes.map(|(_, path)| path).collect();
        if !nodes.is_empty() {
            regions.push((region, nodes));
        }
    }
    Ok(regions)
}

/// In alphabetical order.
fn subdirectories(directory: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let mut found = Vec::new();
    let entries = fs::read_dir(directory);
    for entry in entries.with_context(|| format!("reading {}", directory.display()))? {
        let entry = entry?;
        if entry.path().is_dir() {
            found.push((entry.file_name().to_string_lossy().into(), entry.path()));
        }
    }
    found.sort();
    Ok(found)
}
