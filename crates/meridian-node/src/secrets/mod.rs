//! Root keys, the cluster secret and node certificates, in files and in memory.

pub mod cluster_secrets;
mod file_mode;
pub mod key_files;
