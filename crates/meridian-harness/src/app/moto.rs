//! What the plugin for in-process moto reports about a run.

use std::path::Path;

use crate::app::AppEnv;

/// The plugin creates this file at the first KMS request inside a mock.
const USED: &str = "moto-used";

pub fn ask_for_report(env: &mut AppEnv, directory: &Path) {
    env.insert(
        "MERIDIAN_MOTO_USED",
        &directory.join(USED).to_string_lossy(),
    );
}

/// The advice for a command that failed without `--isolate test`.
pub fn reset_warning(directory: &Path) -> Option<String> {
    let warning = "the tests use moto, which deletes its keys after each mock, while the cluster keeps \
        them: with pytest, add --isolate test";
    directory.join(USED).exists().then(|| warning.to_owned())
}
