//! The flags and environment variables of `meridian node`.

use std::path::PathBuf;

use meridian_raft::NodeId;
use serde::Serialize;

use crate::config::fsync::Fsync;

/// Settings from flags and environment; each overrides the file.
#[derive(Clone, Debug, Default, Serialize, clap::Args)]
pub struct NodeOverrides {
    /// The region that this node serves.
    #[arg(long, env = "MERIDIAN_REGION")]
    pub region: Option<String>,
    /// This node's ID in its region, starting at 1.
    #[arg(long, env = "MERIDIAN_NODE_ID")]
    pub node_id: Option<NodeId>,
    /// Address (HOST:PORT) of this node's endpoint for clients.
    #[arg(long, env = "MERIDIAN_LISTEN")]
    pub listen: Option<String>,
    /// Allow unauthenticated access from other hosts.
    #[arg(long, env = "MERIDIAN_PUBLIC")]
    pub public: Option<bool>,
    /// Address (HOST:PORT) to listen on for other nodes.
    #[arg(long, env = "MERIDIAN_PEER_LISTEN")]
    pub peer_listen: Option<String>,
    /// Address (HOST:PORT) of a cluster endpoint, which serves all regions.
    #[arg(long, env = "MERIDIAN_FRONT_DOOR")]
    pub front_door: Option<String>,
    /// Directory for the Raft log and snapshots.
    #[arg(long, env = "MERIDIAN_DATA_DIR")]
    pub data_dir: Option<PathBuf>,
    /// File with the secret that all regions share.
    #[arg(long, env = "MERIDIAN_CLUSTER_SECRET_FILE")]
    pub cluster_secret_file: Option<PathBuf>,
    /// File with the region's root key.
    #[arg(long, env = "MERIDIAN_ROOT_KEY_FILE")]
    pub root_key_file: Option<PathBuf>,
    /// PEM file with the node's certificate and private key.
    #[arg(long, env = "MERIDIAN_NODE_CERTIFICATE_FILE")]
    pub node_certificate_file: Option<PathBuf>,
    /// Join an existing region, as a new node or in place of one that lost its disk.
    #[arg(long, env = "MERIDIAN_JOINS")]
    pub joins: Option<bool>,
    /// Allow clients to inject faults and advance the clock.
    #[arg(long, env = "MERIDIAN_ALLOW_CHAOS")]
    pub allow_chaos: Option<bool>,
    /// Write CloudTrail records to this file.
    #[arg(long, env = "MERIDIAN_AUDIT_FILE")]
    pub audit_file: Option<PathBuf>,
    /// Write EventBridge events to this file.
    #[arg(long, env = "MERIDIAN_EVENTS_FILE")]
    pub events_file: Option<PathBuf>,
    /// Record this node's history in this directory, for `meridian verdict`.
    #[arg(long, env = "MERIDIAN_RECORD_DIR")]
    pub record_dir: Option<PathBuf>,
    /// Whether writes are synced to disk before they are acknowledged.
    #[arg(long, env = "MERIDIAN_FSYNC")]
    pub fsync: Option<Fsync>,
    /// Compact the Raft log after it has grown by this many bytes.
    #[arg(long, env = "MERIDIAN_COMPACTION_BYTES")]
    pub compaction_bytes: Option<u64>,
    /// Compact the Raft log after it has grown by this many entries.
    #[arg(long, env = "MERIDIAN_COMPACTION_ENTRIES")]
    pub compaction_entries: Option<u64>,
    /// Log entries to keep after compaction, so that lagging followers can catch up.
    #[arg(long, env = "MERIDIAN_COMPACTION_KEEP_ENTRIES")]
    pub compaction_keep_entries: Option<u64>,
    /// Seed file with accounts, principals and keys.
    #[arg(long, env = "MERIDIAN_SEED_FILE")]
    pub seed_file: Option<PathBuf>,
    /// Throttle requests at the AWS KMS request quotas multiplied by this factor.
    #[arg(long, env = "MERIDIAN_THROTTLE")]
    pub throttle: Option<f64>,
}
