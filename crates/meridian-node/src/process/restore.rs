//! Fills the empty data directory of a node from a snapshot, while the node does not run.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, ensure};
use meridian_crypto::Vault;
use meridian_emulators::local_kms::Placement;
use meridian_kms::{AccountId, Region};
use meridian_raft::{GroupConfig, GroupId};
use sha2::{Digest as _, Sha256};

use crate::config::access::{Access, read_seed};
use crate::config::node_config::NodeConfig;
use crate::disk::durable;
use crate::disk::lock::DataLock;
use crate::disk::ownership::claim;
use crate::process::state_machine::RegionState;
use crate::secrets::key_files::create_private_dir;
use crate::snapshot::Snapshot;
use crate::snapshot::file::encode_region;

impl Snapshot {
    /// Makes the node of this configuration start with its region's saved state, in a new Raft
    /// group of the configured nodes. Returns the number of keys. Blocks on the disk.
    ///
    /// # Errors
    /// The configuration or the key files do not fit the snapshot, or the data directory is not
    /// empty or cannot be written.
    pub fn restore_node(&self, config: &NodeConfig) -> anyhow::Result<usize> {
        let (data_dir, log_dir) = (config.data_dir.as_deref(), config.log_dir());
        let (data_dir, log_dir) = data_dir
            .zip(log_dir)
            .context("the node has no data directory: set data_dir, or pass --data-dir")?;
        let state = self.states().remove(&config.region).with_context(|| {
            format!(
                "the snapshot has no region {}: start its nodes without a restore",
                config.region
            )
        })?;
        self.check_configuration(config)?;
        let _lock = DataLock::acquire(data_dir)?;
        refuse_data(data_dir)?;
        let files = (&*config.cluster_secret_file, &*config.root_key_file);
        let vault = self.open_key_files(&config.region, files)?;
        write(config, (data_dir, &log_dir), &vault, &state).with_context(|| {
            format!(
                "cannot write {}: empty it before you try again",
                data_dir.display()
            )
        })?;
        Ok(state.keys().len())
    }

    fn check_configuration(&self, config: &NodeConfig) -> anyhow::Result<()> {
        for region in self.regions() {
            ensure!(
                config.regions.contains_key(&region),
                "the snapshot has the region {region}, but the configuration does not: add \
                 [[regions.{region}]], or the other regions would wait for it"
            );
        }
        let placement = Placement {
            account: AccountId::default(),
            region: &config.region,
        };
        let seed = config
            .seed_file
            .as_deref()
            .map(|it| read_seed(it, &placement));
        let access = Access::of(seed.transpose()?.as_ref(), None, Default::default())?;
        self.check_enforcement(access.is_enforced(), "set seed_file to the same file")
    }
}

fn refuse_data(data_dir: &Path) -> anyhow::Result<()> {
    let mut entries = match data_dir.read_dir() {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries.with_context(|| format!("reading {}", data_dir.display()))?,
    };
    // A new ext4 volume has this one.
    let is_empty = entries.all(|entry| entry.is_ok_and(|it| it.file_name() == "lost+found"));
    ensure!(
        is_empty,
        "{} is not empty: stop the node and move the directory away, or choose another",
        data_dir.display()
    );
    Ok(())
}

fn write(
    config: &NodeConfig,
    (data_dir, log_dir): (&Path, &Path),
    vault: &Vault,
    state: &Region,
) -> anyhow::Result<()> {
    create_private_dir(data_dir)?;
    claim(data_dir, &config.region, vault)?;
    let members = config.regions.get(&config.region).into_iter().flatten();
    let mut group = GroupConfig::new(config.node_id, members.map(|it| it.id));
    // Under another name first, so that a node never starts from half of it.
    let incomplete = log_dir.with_extension("restoring");
    group.directory = Some(incomplete.clone());
    let id = group_id(state, &group);
    group.replace_storage(RegionState(state.clone()), id)?;
    std::fs::rename(incomplete, log_dir)?;
    Ok(durable::sync_name(log_dir)?)
}

/// The same for all nodes that get this state and these members.
fn group_id(state: &Region, group: &GroupConfig) -> GroupId {
    let mut digest = Sha256::new_with_prefix(encode_region(state));
    for member in &group.members {
        digest.update(member.to_be_bytes());
    }
    let digest = digest.finalize();
    GroupId::restored(u64::from_be_bytes(
        *digest.first_chunk().expect("SHA-256 has 32 bytes"),
    ))
}
