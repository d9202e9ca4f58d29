//! What a reset returns to. A data directory keeps it for later starts, in two snapshot files
//! without secrets.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use meridian_kms::RegionName;
use meridian_scenario::seed::Seed;

use crate::disk::durable;
use crate::process::shared::Process;
use crate::seeding::digest::{entries_of, record_of};
use crate::state::region_states::States;
use crate::up::initial_state::{read, write};

/// The snapshot that the directory was created from.
const SNAPSHOT: &str = "reset-snapshot";

/// The states right after seeding, which include generated key material.
const SEEDED: &str = "reset-seeded";

#[derive(Clone)]
pub struct Origin {
    pub states: States,
    /// The seed, until its keys are part of the states.
    pub seed: Option<Arc<Seed>>,
    /// Whether the states are from an earlier start, and have yet to be read.
    pub is_on_disk: bool,
}

impl Origin {
    /// Reads what an earlier start has saved. Blocks on the disk.
    ///
    /// # Errors
    /// A file is corrupt or cannot be read.
    pub fn load(mut self, data_dir: &Path, regions: &[RegionName]) -> anyhow::Result<Origin> {
        let states_in = |name| anyhow::Ok(read(&data_dir.join(name))?.map(|it| it.states()));
        self.states = states_in(SNAPSHOT)?.unwrap_or_default();
        if let Some(seed) = &self.seed
            && let Some(seeded) = states_in(SEEDED)?
            && is_result_of(seed, (&self.states, &seeded), regions)
        {
            (self.states, self.seed) = (seeded, None);
        }
        self.is_on_disk = false;
        Ok(self)
    }
}

/// Whether this seed, and no other, has led from `before` to `after`.
fn is_result_of(seed: &Seed, (before, after): (&States, &States), regions: &[RegionName]) -> bool {
    for region in regions {
        let records = |states: &States| states.get(region).map(|it| it.seeded().keys.clone());
        let mut expected = records(before).unwrap_or_default();
        for key in entries_of(seed, region) {
            let (key, digest) = record_of(key);
            expected.insert(key, digest);
        }
        if expected != records(after).unwrap_or_default() {
            return false;
        }
    }
    true
}

/// Saves the snapshot that a new cluster starts from, and removes what a failed start has left.
///
/// # Errors
/// The directory cannot be written.
pub async fn create(
    process: &Process,
    data_dir: &Path,
    snapshot: Option<States>,
) -> anyhow::Result<()> {
    for file in [SEEDED, SNAPSHOT].map(|name| data_dir.join(name)) {
        match std::fs::remove_file(&file).and_then(|()| durable::sync_name(&file)) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            removed => removed.with_context(|| format!("removing {}", file.display()))?,
        }
    }
    match snapshot {
        Some(states) => write(process, data_dir.join(SNAPSHOT), &states).await,
        None => Ok(()),
    }
}

/// Saves the states right after seeding.
///
/// # Errors
/// The directory cannot be written.
pub async fn save_seeded(
    process: &Process,
    data_dir: &Path,
    states: &States,
) -> anyhow::Result<()> {
    write(process, data_dir.join(SEEDED), states).await
}
