//! The file from which `--continue` goes on. It is a cache: only the build that wrote it can use it,
//! and any other starts the hunt again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use meridian_harness::trace::Trace;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::suite::hash;

pub const FILE_NAME: &str = "progress.json";

/// All that the results of a hunt depend on, as hashes.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Fingerprint {
    build: u64,
    settings: u64,
    tests: u64,
    files: BTreeMap<String, u64>,
}

#[derive(Serialize, Deserialize)]
struct SavedHunt<P> {
    fingerprint: Fingerprint,
    progress: P,
}

impl Fingerprint {
    pub fn new(settings: &str, fault_free: &Trace, files: BTreeMap<String, u64>) -> Fingerprint {
        let program = std::env::current_exe().and_then(std::fs::metadata);
        let requests = fault_free.requests.iter();
        let calls: BTreeSet<_> = requests
            .map(|it| (it.stack.first(), &it.operation))
            .collect();
        Fingerprint {
            build: hash((env!("CARGO_PKG_VERSION"), program.map(|it| it.len()).ok())),
            settings: hash(settings),
            tests: hash((Vec::from_iter(fault_free.tests.keys()), calls)),
            files,
        }
    }

    fn check_equals(&self, saved: &Fingerprint) -> anyhow::Result<()> {
        ensure!(
            self.build == saved.build,
            "another build of Meridian saved it"
        );
        ensure!(
            self.settings == saved.settings,
            "it had another command or other options"
        );
        let mut names = self.files.keys().chain(saved.files.keys());
        if let Some(name) = names.find(|it| self.files.get(*it) != saved.files.get(*it)) {
            bail!("{name} has changed");
        }
        ensure!(
            self.tests == saved.tests,
            "the tests or their requests have changed"
        );
        Ok(())
    }
}

pub fn write(
    file: &Path,
    fingerprint: Fingerprint,
    progress: &impl Serialize,
) -> anyhow::Result<()> {
    let text = serde_json::to_vec(&SavedHunt {
        fingerprint,
        progress,
    })?;
    std::fs::write(file, text).with_context(|| format!("writing {}", file.display()))
}

/// The error says why the hunt has to start again.
pub fn read<P: DeserializeOwned>(file: &Path, fingerprint: &Fingerprint) -> anyhow::Result<P> {
    ensure!(file.exists(), "there is no {}", file.display());
    let reading = || format!("reading {}", file.display());
    let bytes = std::fs::read(file).with_context(reading)?;
    let saved: SavedHunt<serde_json::Value> =
        serde_json::from_slice(&bytes).with_context(reading)?;
    fingerprint.check_equals(&saved.fingerprint)?;
    serde_json::from_value(saved.progress).with_context(reading)
}
