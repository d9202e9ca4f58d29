//! The options of a cluster in one process, and the configuration of each node that follows from them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use meridian_api::OtherServices;
use meridian_chaos::Profile;
use meridian_emulators::local_kms::Placement;
use meridian_emulators::localstack::InitScripts;
use meridian_kms::{AccountId, RegionName};
use meridian_scenario::seed::{Authorization, Seed};
use meridian_tls::ServerTls;

use crate::audit::audit_log::AuditFiles;
use crate::config::access::read_seed;
use crate::config::node_config::{
    Fsync, NodeConfig, compaction_bytes_default, compaction_keep_entries_default,
};
use crate::config::xks::XksSettings;
use crate::disk::lock::DataLock;
use crate::disk::ownership::{refuse_left_out, regions_in};
use crate::http::console::WebConsole;
use crate::http::replays::Replays;
use crate::secrets::cluster_secrets::secrets_dir;
use crate::secrets::key_files::{cluster_secret_file, root_key_file};
use crate::serving::wrapping_keys::SpareWrappingKeys;
use crate::snapshot::Snapshot;
use crate::topology::limits::{check_node_count, check_region_count};
use crate::topology::node_name::node_name;
use crate::up::ports::NodePlace;

const NO_REGION: &str = "a cluster needs at least one region";

/// What to start.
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
    /// The front door. The regions' own ports follow it, and the nodes' ports
    /// begin a hundred after it; port 0 lets the system choose all of them.
    pub listen: SocketAddr,
    /// Whether anybody may call who reaches the front door. See [`NodeConfig::public`].
    pub public: bool,
    /// Where to write down what happens; the cluster must not have any data yet.
    pub record: Option<PathBuf>,
    /// A file with what the cluster begins with.
    pub seed: Option<PathBuf>,
    /// A saved cluster to start from. Its regions are added to `regions`.
    pub from: Option<Arc<Snapshot>>,
    /// Whether a reset may delete what is in the data directory.
    pub allow_reset: bool,
    /// The profile that is set after seeding, and after each reset.
    pub profile: Option<Profile>,
    /// Refuses what an account asks for too fast: AWS's quotas times this.
    pub throttle: Option<f64>,
    /// Where to keep the audit log, if anywhere.
    pub audit: AuditFiles,
    /// Where the proxies of external key stores are.
    pub xks: XksSettings,
    /// A root certificate that attestation documents may lead back to.
    pub attestation_root_file: Option<PathBuf>,
    /// For clients that want to be encrypted.
    pub tls: Option<ServerTls>,
    /// Get what is not for KMS.
    pub others: Option<OtherServices>,
    /// The account of callers whose credentials name none.
    pub default_account: AccountId,
    /// The scripts that the program runs once the cluster is ready.
    pub init_scripts: Arc<InitScripts>,
    /// Real troubles that the console can play.
    pub replays: Option<Arc<dyn Replays>>,
    pub console: Option<&'static dyn WebConsole>,
    /// The wrapping keys of earlier clusters. Only a cluster without a data directory uses them.
    pub spare_wrapping_keys: SpareWrappingKeys,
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
            listen: ([127, 0, 0, 1], 0).into(),
            public: false,
            record: None,
            seed: None,
            from: None,
            allow_reset: false,
            profile: None,
            throttle: None,
            audit: AuditFiles::default(),
            xks: XksSettings::default(),
            attestation_root_file: None,
            tls: None,
            others: None,
            default_account: AccountId::default(),
            init_scripts: Arc::default(),
            replays: None,
            console: None,
            spare_wrapping_keys: SpareWrappingKeys::default(),
        }
    }

    /// Reads the seed file, if there is one.
    ///
    /// # Errors
    /// The file cannot be read or is invalid, or there is no region.
    pub fn read_seed(&self) -> anyhow::Result<Option<Seed>> {
        let Some(file) = &self.seed else {
            return Ok(None);
        };
        let placement = Placement {
            account: self.default_account,
            region: self.regions.first().context(NO_REGION)?,
        };
        read_seed(file, &placement).map(Some)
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
        if let (Some(data_dir), Some(_)) = (&self.data_dir, &self.record) {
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

    /// What the node would be told if it had its process to itself, but for the places of others.
    pub(crate) fn node_config(&self, region: &RegionName, node: &NodePlace) -> NodeConfig {
        let data_dir = self.data_dir.as_deref();
        let secrets = data_dir.map(secrets_dir).unwrap_or_default();
        let name = format!("node-{}", node.id);
        NodeConfig {
            region: region.clone(),
            node_id: node.id,
            listen: node.address.to_string(),
            public: self.public,
            peer_listen: node_name(region, node.id),
            front_door: None,
            data_dir: data_dir.map(|it| it.join(region.as_str()).join(name)),
            cluster_secret_file: cluster_secret_file(&secrets),
            root_key_file: root_key_file(&secrets, region),
            node_certificate_file: None,
            joins: false,
            allow_chaos: true,
            audit_file: self.audit.records.clone(),
            events_file: self.audit.events.clone(),
            record_dir: None,
            fsync: Fsync::Durable,
            compaction_bytes: compaction_bytes_default(),
            compaction_entries: None,
            compaction_keep_entries: compaction_keep_entries_default(),
            seed_file: self.seed.clone(),
            throttle: self.throttle,
            xks: self.xks.clone(),
            attestation_root_file: self.attestation_root_file.clone(),
            tls: None,
            regions: BTreeMap::new(),
        }
    }
}
