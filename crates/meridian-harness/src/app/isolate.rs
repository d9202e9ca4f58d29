//! Injects the pytest plugin that resets the cluster between tests.

use std::path::Path;

use crate::app::{AppEnv, env_var};

const PLUGIN: &str = include_str!("meridian_isolate.py");

/// The plugin creates this file when pytest loads it.
const LOADED: &str = "isolate-plugin-loaded";

pub fn has_loaded(directory: &Path) -> bool {
    directory.join(LOADED).exists()
}

/// Writes the plugin below `directory`, and makes pytest load it. With `lease`, the tests get a
/// cluster of their own and the shared one is never reset.
pub fn inject_plugin(env: &mut AppEnv, directory: &Path, lease: bool) -> anyhow::Result<()> {
    let folder = directory.join("pytest-plugin");
    std::fs::create_dir(&folder)?;
    std::fs::write(folder.join("meridian_isolate.py"), PLUGIN)?;
    let mut append = |name: &str, separator: &str, value: &str| {
        let own = env_var(&[name]).map(|own| own + separator);
        env.insert(name, &(own.unwrap_or_default() + value));
    };
    append("PYTHONPATH", ":", &folder.to_string_lossy());
    append("PYTEST_PLUGINS", ",", "meridian_isolate");
    env.insert(
        "MERIDIAN_ISOLATE_LOADED",
        &directory.join(LOADED).to_string_lossy(),
    );
    if lease {
        env.insert("MERIDIAN_ISOLATE_LEASE", "1");
    }
    Ok(())
}
