//! LocalStack: its health page, init scripts, chaos API, and tags for a key's ID and material.

pub(crate) mod chaos;
pub mod custom_key;
mod init_scripts;
mod rule;
pub(crate) mod status;

pub use chaos::ChaosRules;
pub use init_scripts::{InitScripts, ScriptState};

/// The line that Testcontainers and many scripts wait for.
pub const READY_LINE: &str = "Ready.";
