//! `meridian up` as users run it, and what it is compared with.

use std::path::{Path, PathBuf};

use crate::program::Program;
use crate::server::{Server, up_command};

/// Names another `meridian` program to compare with, such as the previous release.
const BASELINE_VARIABLE: &str = "MERIDIAN_BASELINE_BIN";

/// One side of a comparison: a program, and the size of its cluster.
pub struct UpCommand {
    /// For the report.
    pub name: &'static str,
    program: PathBuf,
    arguments: &'static [&'static str],
}

impl UpCommand {
    /// The default cluster of nine nodes, and the other side: the same in the baseline program, or
    /// without one, a single node.
    pub fn sides(program: &Program) -> [UpCommand; 2] {
        let own = UpCommand {
            name: "nine nodes",
            program: program.path().to_owned(),
            arguments: &[],
        };
        let other = match std::env::var_os(BASELINE_VARIABLE) {
            Some(baseline) => UpCommand {
                name: "baseline",
                program: baseline.into(),
                arguments: &[],
            },
            None => UpCommand {
                name: "one node",
                program: own.program.clone(),
                arguments: &["--regions", "us-east-1", "--nodes-per-region", "1"],
            },
        };
        [own, other]
    }

    /// Starts the cluster, in memory if there is no directory, and waits until it is healthy.
    ///
    /// # Errors
    /// It does not start.
    pub async fn start(&self, data_dir: Option<&Path>) -> anyhow::Result<Server> {
        Server::start(up_command(&self.program, data_dir).args(self.arguments)).await
    }
}
