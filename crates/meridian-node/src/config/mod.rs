//! What a user configures for a node.

pub mod access;
mod fsync;
pub mod node_config;
pub mod overrides;
pub mod toml_file;
pub mod xks;
