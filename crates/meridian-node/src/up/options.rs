//! The options of a cluster in one process, and the configuration of each node that follows from them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use meridian_chaos::Profile;
use meridian_crypto::ClusterSecret;
use meridian_kms::RegionName;
use meridian_scenario::seed::{Authorization, Seed};

use crate::config::node_config::{
    Fsync, NodeConfig, compaction_bytes_default, compaction_keep_entries_default,
};
use crate::config::xks::XksSettings;
use crate::disk::lock::DataLock;
use crate::disk::ownership::{refuse_left_out, regions_in};
use crate::process::settings::ClusterSettings;
use crate::secrets::cluster_secrets::secrets_dir;
use crate::secrets::key_files::{cluster_secret_file, root_key_file};
use crate::snapshot::Snapshot;
use crate::topology::limits::{check_node_count, check_region_count};
use crate::topology::node_name::node_name;
use crate::up::ports::NodePlace;

const NO_REGION: &str = "a cluster needs at least one region";

/// The regions and the storage of a cluster, with its settings.
#[derive(Clone)]
pub struct UpOptions {
    /// Where to keep everything; in memory when left out.
    pub data_dir: Option<PathBuf>,
    /// The lock of `data_dir`, if the caller has taken it to write there first.
    pub data_lock: Option<Arc<DataLock>>,
    /// The regions that there are from the start.
    pub regions: Vec<RegionName>,
    /// Whether another of AWS's regions begins when a client calls it or a fault names it.
    pub founds_regions: bool,
    /// From 1 to 9; usually 1, 3 or 5.
    pub nodes_per_region: u64,
    /// Whether a reset may delete what is in the data directory.
    pub allow_reset: bool,
    /// The profile that is set after seeding, and after each reset.
    pub profile: Option<Profile>,
    /// That of another cluster, whose sessions are then valid here. A snapshot or a data directory
    /// brings its own.
    pub cluster_secret: Option<Arc<ClusterSecret>>,
    pub settings: ClusterSettings,
}

impl UpOptions {
    /// Three nodes for each of these regions, on any free ports, that keep everything in memory.
    pub fn in_memory(regions: Vec<RegionName>) -> UpOptions {
        UpOptions {
            data_dir: None,
            data_lock: None,
            regions,
            founds_regions: false,
            nodes_per_region: 3,
            allow_reset: false,
            profile: None,
            cluster_secret: None,
            settings: ClusterSettings::default(),
        }
    }

    /// Reads the seed file, if there is one.
    ///
    /// # Errors
    /// The file cannot be read or is invalid, or there is no region.
    pub fn read_seed(&self) -> anyhow::Result<Option<Seed>> {
        self.settings
            .read_seed(self.regions.first().context(NO_REGION)?)
    }

    /// Adds the regions of a snapshot to start from, which may be that of an interrupted reset.
    pub(crate) fn add_regions_of(&mut self, snapshot: &Snapshot) {
        let mut saved = snapshot.regions();
        saved.retain(|it| !self.regions.contains(it));
        self.regions.extend(saved);
    }

    /// Refuses a snapshot that would replace data, or lose its authorization.
    pub(crate) fn check_snapshot(&self, snapshot: &Snapshot, has_data: bool) -> anyhow::Result<()> {
        if let (Some(data_dir), true) = (&self.data_dir, has_data) {
            anyhow::bail!(
                "{} contains data that the snapshot would replace: choose another directory, or \
                 omit --from to keep using that data",
                data_dir.display()
            );
        }
        if snapshot.is_enforced {
            let seed = self.read_seed()?;
            let is_enforced =
                seed.is_some_and(|it| matches!(it.authorization, Authorization::Enforced));
            snapshot.check_enforcement(is_enforced, "pass the same file with --seed-file")?;
        }
        Ok(())
    }

    /// Adds the regions that were founded before, and those that the seed has keys for.
    pub(crate) fn check(&mut self, seed: Option<&Seed>) -> anyhow::Result<()> {
        if let (Some(data_dir), true) = (&self.data_dir, self.founds_regions) {
            let there = regions_in(data_dir);
            let there = there.with_context(|| format!("reading {}", data_dir.display()))?;
            let there = there.iter().filter_map(|name| name.parse().ok());
            let founded: Vec<_> = there.filter(|it| !self.regions.contains(it)).collect();
            self.regions.extend(founded);
        }
        if self.founds_regions
            && let Some(seed) = seed
        {
            for key in &seed.keys {
                let named = key.replicas.iter().chain([&key.region]).cloned();
                let others: Vec<_> = named.filter(|it| !self.regions.contains(it)).collect();
                self.regions.extend(others);
                check_region_count(self.regions.len())?;
            }
        }
        let regions = &self.regions;
        ensure!(!regions.is_empty(), NO_REGION);
        check_region_count(regions.len())?;
        check_node_count(self.nodes_per_region)?;
        for (at, name) in regions.iter().enumerate() {
            ensure!(!regions[..at].contains(name), "{name} is listed twice");
        }
        if let (Some(data_dir), Some(_)) = (&self.data_dir, &self.settings.record) {
            ensure!(
                !regions.iter().any(|it| data_dir.join(it.as_str()).exists()),
                "recording a history requires an empty cluster, but {} contains data: choose \
                 another directory, or use --ephemeral",
                data_dir.display()
            );
        }
        if let Some(data_dir) = &self.data_dir {
            refuse_left_out(data_dir, regions)?;
        }
        Ok(())
    }

    /// The address and the storage of one node. It reads everything else from the settings.
    pub(crate) fn node_config(&self, region: &RegionName, node: &NodePlace) -> NodeConfig {
        let data_dir = self.data_dir.as_deref();
        let secrets = data_dir.map(secrets_dir).unwrap_or_default();
        let name = format!("node-{}", node.id);
        NodeConfig {
            region: region.clone(),
            node_id: node.id,
            listen: node.address.to_string(),
            public: false,
            peer_listen: node_name(region, node.id),
            front_door: None,
            data_dir: data_dir.map(|it| it.join(region.as_str()).join(name)),
            cluster_secret_file: cluster_secret_file(&secrets),
            root_key_file: root_key_file(&secrets, region),
            node_certificate_file: None,
            joins: false,
            is_new_region: data_dir.is_some_and(|it| !it.join(region.as_str()).exists()),
            allow_chaos: true,
            audit_file: None,
            events_file: None,
            record_dir: None,
            fsync: Fsync::Durable,
            compaction_bytes: compaction_bytes_default(),
            compaction_entries: None,
            compaction_keep_entries: compaction_keep_entries_default(),
            seed_file: None,
            throttle: None,
            xks: XksSettings::default(),
            attestation_root_file: None,
            tls: None,
            regions: BTreeMap::new(),
        }
    }
}
