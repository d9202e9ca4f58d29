//! What the plugin for in-process moto reports about a run.

use std::path::Path;

use crate::app::AppEnv;

/// The plugin creates this file when a request inside a mock depends on earlier keys.
const USED: &str = "moto-used";

pub fn ask_for_report(env: &mut AppEnv, directory: &Path) {
    env.insert(
        "MERIDIAN_MOTO_USED",
        &directory.join(USED).to_string_lossy(),
    );
}

/// The advice for a command that failed without `--isolate test`.
pub fn reset_warning(directory: &Path) -> Option<String> {
    let warning = "the tests list keys or create aliases inside moto's mock, which does not reset the \
        cluster: if a pytest test fails on the keys of earlier ones, add --isolate test";
    directory.join(USED).exists().then(|| warning.to_owned())
}
