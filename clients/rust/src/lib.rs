//! Starts a cluster for the tests of an application, and makes things go wrong in it.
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
pub use faults::Fault;
pub use source::Builder;

/// The regions of a cluster when nobody says otherwise.
pub const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// Why a cluster does not do what it should.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The program is not there.
    #[error("{0}: {1}; put `meridian` into PATH, or name it in MERIDIAN_BIN")]
    NoProgram(String, std::io::Error),
    /// It ended before it was ready.
    #[error("the cluster ended before it was ready; see its standard error")]
    NotReady,
    /// The cluster refuses a request, or a wait has timed out.
    #[error("{0}")]
    Refused(String),
    /// The cluster does not answer.
    #[error("the cluster does not answer: {0}")]
    NoAnswer(#[from] ureq::Error),
}
