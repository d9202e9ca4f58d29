//! What the tests of whole clusters share: a cluster of real processes, and
//! clients that call it over gRPC or AWS JSON.
//!
//! A test that fails keeps the cluster's directory, with the log of every node,
//! and says where it is.

mod aws_json;
mod binary;
mod client;
mod cluster_limit;
mod entrances;
mod eventually;
mod failure;
mod gauges;
mod http;
mod key_files;
mod local_cluster;
mod needle;
mod node_name;
mod ports;
mod relays;

pub use binary::binary;
pub use client::{Client, Import};
pub use cluster_limit::{ClusterPermit, run_alone};
pub use entrances::{Entrances, Stuck};
pub use eventually::eventually;
pub use failure::Failure;
pub use gauges::Gauges;
pub use key_files::{key_file, region_vault};
pub use local_cluster::LocalCluster;
pub use needle::{Find, Needle, search};
pub use node_name::{NodeName, REGIONS};
