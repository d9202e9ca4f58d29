//! What a user configures for a node.

pub mod access;
pub mod node_config;
mod toml_file;
pub mod xks;
