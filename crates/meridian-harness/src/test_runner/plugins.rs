//! Writes the plugins into a temporary directory, and makes each test runner load its own.

use std::ffi::OsString;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context;
use meridian_scenario::Scenario;
use tempfile::TempDir;

use super::{go_plugin, node_permissions};
use crate::app::env::AppEnv;
use crate::app::env_var::env_var;
use crate::app::launchers::GRADLE_INIT_SCRIPT;
use crate::trace::Capability;

macro_rules! embed {
    ($($path:literal,)*) => {
        &[$(($path, include_str!(concat!("../../plugins/", $path))),)*]
    };
}

const FILES: &[(&str, &str)] = embed![
    "go/http/attempt.go",
    "go/http/client.go.sed",
    "go/http/clock_connection.go",
    "go/http/clock_idle.go",
    "go/http/deadline.go",
    "go/http/event.go",
    "go/http/roundtrip.go.sed",
    "go/http/source.go",
    "go/http/stack.go",
    "go/http/timeout.go",
    "go/retry/backoff.go",
    "go/retry/middleware.go.sed",
    "go/runtime/clock.go",
    "go/runtime/netpoll.go.sed",
    "go/runtime/time.go.sed",
    "go/runtime/time_nofake.go.sed",
    "go/testing/failure.go",
    "go/testing/testing.go.sed",
    "go/toolexec.sh",
    "go/transport/client.go.sed",
    "go/transport/read_timeout.go",
    "java/build.sh",
    "java/init.gradle",
    "java/src/CallInterceptor.java",
    "java/src/Classes.java",
    "java/src/Events.java",
    "java/src/Failure.java",
    "java/src/Frame.java",
    "java/src/Json.java",
    "java/src/Listener.java",
    "java/src/Phase.java",
    "java/src/SelectionFilter.java",
    "java/src/SourceFiles.java",
    "java/src/TestIds.java",
    "java/src/TestReport.java",
    "java/src/TestRun.java",
    "java/stubs.txt",
    "node/bin/node",
    "node/cache-hits.cjs",
    "node/category.cjs",
    "node/clock/callers.cjs",
    "node/clock/connection.cjs",
    "node/clock/event-loop.cjs",
    "node/clock/grpc-calls.cjs",
    "node/clock/last-io.cjs",
    "node/clock/pending.cjs",
    "node/clock/self-check.cjs",
    "node/clock/time.cjs",
    "node/clock/timers.cjs",
    "node/events.cjs",
    "node/failure.cjs",
    "node/grpc.cjs",
    "node/jest.cjs",
    "node/mocha.cjs",
    "node/node-test.cjs",
    "node/patch.cjs",
    "node/preload.cjs",
    "node/runners.cjs",
    "node/sdk.cjs",
    "node/selection.cjs",
    "node/settings.cjs",
    "node/stack.cjs",
    "node/test-run.cjs",
    "node/timeout.cjs",
    "node/values.cjs",
    "node/vitest.cjs",
    "run-test-binary.sh",
];

const PYTHON_FILES: &[(&str, &str)] = embed![
    "python/meridian_botocore.py",
    "python/meridian_cache_hits.py",
    "python/meridian_clock/__init__.py",
    "python/meridian_clock/activity.py",
    "python/meridian_clock/aws_sdk.py",
    "python/meridian_clock/children.py",
    "python/meridian_clock/clocks.py",
    "python/meridian_clock/connection.py",
    "python/meridian_clock/event_loop.py",
    "python/meridian_clock/grpc_aio.py",
    "python/meridian_clock/grpc_calls.py",
    "python/meridian_clock/grpc_sync.py",
    "python/meridian_clock/grpc_timeout.py",
    "python/meridian_clock/other_io.py",
    "python/meridian_clock/patching.py",
    "python/meridian_clock/process.py",
    "python/meridian_clock/runners.py",
    "python/meridian_clock/thread_pools.py",
    "python/meridian_clock/threads.py",
    "python/meridian_concurrency.py",
    "python/meridian_events.py",
    "python/meridian_failure.py",
    "python/meridian_grpc.py",
    "python/meridian_moto.py",
    "python/meridian_moto_iam/__init__.py",
    "python/meridian_moto_iam/copies.py",
    "python/meridian_moto_iam/handlers.py",
    "python/meridian_moto_iam/lock.py",
    "python/meridian_moto_iam/principals.py",
    "python/meridian_moto_iam/query.py",
    "python/meridian_pytest.py",
    "python/meridian_returns.py",
    "python/meridian_stack.py",
    "python/meridian_tox.py",
    "python/meridian_unsupported.py",
    "python/meridian_values.py",
    "python/sitecustomize.py",
];

const JAVA_BUILD_FILES: [&str; 4] = ["pom.xml", "build.gradle", "build.gradle.kts", "gradlew"];

/// The targets for which Cargo is told to use the wrapper, after their architecture.
const CARGO_TARGETS: [&str; 3] = ["UNKNOWN_LINUX_GNU", "UNKNOWN_LINUX_MUSL", "APPLE_DARWIN"];

/// The plugins of the test runners. Several runs can share them.
pub struct Plugins {
    root: PathBuf,
    /// What `go env -w` has stored, which the variable would replace.
    stored_go_flags: Option<String>,
    uses_go_plugin: bool,
    uses_node_plugin: bool,
    /// The reason for each plugin that the command cannot load.
    unavailable: Vec<String>,
    is_version_3: bool,
    is_version_4: bool,
    _directory: TempDir,
}

impl Plugins {
    /// Writes them out. The one for JUnit is compiled only for Maven and Gradle.
    ///
    /// # Errors
    /// A file cannot be written.
    pub async fn install(command: &[OsString]) -> anyhow::Result<Plugins> {
        let (directory, root) = write_files(&[FILES, PYTHON_FILES].concat())?;
        let mut words = command.iter().map(|it| it.to_string_lossy());
        let mut unavailable = Vec::new();
        let builds_java = words.any(|it| it.contains("mvn") || it.contains("gradle"));
        if builds_java || JAVA_BUILD_FILES.iter().any(|it| Path::new(it).exists()) {
            let mut build = tokio::process::Command::new("sh");
            build.arg(root.join("java/build.sh"));
            let output = build.kill_on_drop(true).output().await?;
            if !output.status.success() {
                let why = String::from_utf8_lossy(&output.stderr);
                tracing::warn!(%why, "the plugin for JUnit does not compile");
                let error = why.lines().next().unwrap_or_default();
                unavailable.push(format!("the plugin for Java does not compile: {error}"));
            }
        }
        let stored_go_flags = stored_go_flags().await;
        let go_flags = env_var(&["GOFLAGS"]).or_else(|| stored_go_flags.clone());
        let words = command.iter().map(|it| it.to_string_lossy().into_owned());
        let mut settings = words.chain(go_flags);
        let uses_go_plugin = !settings.any(|it| go_plugin::conflicts_with(&it));
        if !uses_go_plugin {
            unavailable.push("the command's own -toolexec replaces the plugin for Go".to_owned());
        }
        let uses_node_plugin = !node_permissions::deny_plugin(command);
        if !uses_node_plugin {
            unavailable.push(node_permissions::REASON.to_owned());
        }
        Ok(Plugins {
            root,
            stored_go_flags,
            uses_go_plugin,
            uses_node_plugin,
            unavailable,
            is_version_3: false,
            is_version_4: false,
            _directory: directory,
        })
    }

    /// A finding of version 3 or 4 names no test if its runner had no plugin then. Its faults apply
    /// only while that runner still counts as one test.
    pub(crate) fn for_scenario(mut self, scenario: &Scenario) -> Plugins {
        let names_no_test =
            scenario.tests.is_empty() && scenario.test_faults.iter().all(|it| it.test.is_none());
        self.is_version_3 = scenario.version == 3 && names_no_test;
        self.is_version_4 = scenario.version == 4 && names_no_test;
        self.uses_go_plugin &= go_plugin::is_needed_by(&scenario.test_faults);
        self
    }

    pub(crate) fn missing(&self) -> impl Iterator<Item = (Capability, String)> {
        self.unavailable
            .iter()
            .map(|it| (Capability::Calls, it.clone()))
    }

    pub(crate) fn add_to(&self, env: &mut AppEnv) {
        if self.is_version_3 {
            env.insert("MERIDIAN_TEST_VERSION_3", "1");
        }
        if self.is_version_4 {
            env.insert("MERIDIAN_TEST_VERSION_4", "1");
        }
        let path = |name: &str| self.root.join(name);
        let text = |name: &str| path(name).to_string_lossy().into_owned();
        load_in_python(&self.root, env);
        if self.uses_node_plugin {
            load_in_node(&self.root, env, !self.is_version_3);
        }
        env.insert(GRADLE_INIT_SCRIPT, &text("java/init.gradle"));
        if path("java/classes").exists() {
            let option = format!("-Dmaven.test.additionalClasspath={}", text("java/classes"));
            env.prepend("MAVEN_OPTS", " ", &option);
        }
        // Go and Cargo split their settings at spaces.
        let wrapper = text("run-test-binary.sh");
        if wrapper.contains(char::is_whitespace) {
            return;
        }
        if let Some(flags) = &self.stored_go_flags {
            env.prepend("GOFLAGS", " ", flags);
        }
        env.prepend("GOFLAGS", " ", &format!("-exec={wrapper} -count=1"));
        if self.uses_go_plugin {
            env.prepend("GOFLAGS", " ", &go_plugin::flags(&self.root, FILES));
        }
        for target in CARGO_TARGETS {
            let architecture = std::env::consts::ARCH.to_uppercase();
            let name = format!("CARGO_TARGET_{architecture}_{target}_RUNNER");
            if env_var(&[&name]).is_none() {
                env.insert(&name, &wrapper);
            }
        }
    }
}

async fn stored_go_flags() -> Option<String> {
    if env_var(&["GOFLAGS"]).is_some() {
        return None;
    }
    let mut go = tokio::process::Command::new("go");
    // Otherwise it may download the version that go.mod asks for.
    go.args(["env", "GOFLAGS"]).env("GOTOOLCHAIN", "local");
    let output = go.kill_on_drop(true).output().await.ok()?;
    let flags = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| flags.trim().to_owned())
}

/// Makes Python load its plugins, as long as the returned directory exists. Every run needs them,
/// also one without a trace.
///
/// # Errors
/// A file cannot be written.
pub fn install_python_plugins(env: &mut AppEnv) -> anyhow::Result<TempDir> {
    let (directory, root) = write_files(PYTHON_FILES)?;
    load_in_python(&root, env);
    Ok(directory)
}

fn load_in_python(root: &Path, env: &mut AppEnv) {
    // It comes first, since Python loads only the first sitecustomize.
    env.prepend("PYTHONPATH", ":", &root.join("python").to_string_lossy());
}

/// The same for Node.js, in a run without [`Plugins`].
pub(crate) fn install_node_plugins(env: &mut AppEnv) -> anyhow::Result<TempDir> {
    let (directory, root) = write_files(FILES)?;
    load_in_node(&root, env, true);
    Ok(directory)
}

fn load_in_node(root: &Path, env: &mut AppEnv, wraps_node: bool) {
    let preload = serde_json::Value::from(root.join("node/preload.cjs").to_string_lossy());
    env.prepend("NODE_OPTIONS", " ", &format!("--require {preload}"));
    if wraps_node && Path::new("package.json").exists() {
        env.prepend("PATH", ":", &root.join("node/bin").to_string_lossy());
    }
}

fn write_files(files: &[(&str, &str)]) -> anyhow::Result<(TempDir, PathBuf)> {
    let directory = tempfile::tempdir_in(parent_directory(std::env::temp_dir()));
    let directory = directory.context("creating a temporary directory")?;
    // Tools for JavaScript neither transform files in a folder of this name, nor report on them.
    let root = directory.path().join("node_modules");
    for (name, text) in files {
        let path = root.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(&root))?;
        std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
        if text.starts_with("#!") {
            std::fs::set_permissions(&path, Permissions::from_mode(0o700))?;
        }
    }
    Ok((directory, root))
}

/// Maven, Go and Cargo split their settings at spaces, and Python its path at colons. There is no
/// quoting that they all read, so such a temporary directory is avoided if `/tmp` can be used.
fn parent_directory(temporary: PathBuf) -> PathBuf {
    let is_special = |it: char| it.is_whitespace() || ":,'\"\\*?[".contains(it);
    let is_plain = temporary
        .to_str()
        .is_some_and(|it| !it.contains(is_special));
    match is_plain || tempfile::tempfile_in("/tmp").is_err() {
        true => temporary,
        false => PathBuf::from("/tmp"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_of_the_plugins_needs_no_quotes() {
        for (temporary, used) in [("/var/é-1", "/var/é-1"), ("/a b", "/tmp"), ("/a:b", "/tmp")] {
            assert_eq!(parent_directory(temporary.into()), Path::new(used));
        }
    }

    fn count_files(directory: &Path) -> usize {
        let entries = directory.read_dir().unwrap().map(|it| it.unwrap().path());
        let entries = entries
            .filter(|it| !it.ends_with("__pycache__") && it.extension() != Some("md".as_ref()));
        entries
            .map(|it| if it.is_dir() { count_files(&it) } else { 1 })
            .sum()
    }

    #[test]
    fn every_file_of_a_plugin_is_embedded() {
        let plugins = Path::new(env!("CARGO_MANIFEST_DIR")).join("plugins");
        assert_eq!(FILES.len() + PYTHON_FILES.len(), count_files(&plugins));
    }
}
