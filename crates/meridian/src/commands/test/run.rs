//! What the outputs of `meridian test` show.

use meridian_harness::RunResult;

/// A finished run.
pub struct Run {
    /// The profile, the scenario, or both.
    pub name: String,
    /// The tested command, quoted for a shell.
    pub command: String,
    /// The line that repeats the run.
    pub again: String,
    /// How to rule out that Meridian has caused its failure.
    pub hints: Vec<String>,
    /// The line that writes a seed file for missing keys, where that can help.
    pub write_seed_file: Option<String>,
    pub random_seed: u64,
    pub result: RunResult,
}
