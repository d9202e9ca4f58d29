//! The setting `fsync`.

use serde::{Deserialize, Serialize};

/// Whether writes are synced to disk before they are acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Fsync {
    /// Sync each write to disk (fdatasync), so that it survives a power failure.
    #[default]
    Durable,
    /// Leave syncing to the operating system. Writes survive only a crash of the process.
    ProcessCrash,
}
