//! Starts a cluster for the tests of an application, and injects faults into it.
//!
#![doc = include_str!("../README.md")]

mod cluster;
mod environment;
mod faults;
mod process;
mod source;
mod transport;

pub use cluster::Cluster;
pub use environment::Environment;
pub use faults::{Calls, Fault};
pub use source::Builder;

/// The default regions of a cluster.
pub const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// An error from starting or using a cluster.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The `meridian` program was not found.
    #[error("{0}: {1}; put `meridian` on the PATH, or set MERIDIAN_BIN")]
    NoProgram(String, std::io::Error),
    /// The cluster exited before it was ready.
    #[error("the cluster exited before it was ready; see its standard error")]
    NotReady,
    /// A request failed, or a wait timed out.
    #[error("{0}")]
    Refused(String),
    /// The cluster cannot be reached.
    #[error("cannot reach the cluster: {0}")]
    NoAnswer(#[from] ureq::Error),
}
