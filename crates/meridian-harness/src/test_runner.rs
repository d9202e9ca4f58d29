//! Injects plugins into the command's test runner, and reads what they report. The protocol is in
//! `plugins/README.md`.

mod event;
mod go_log;
mod go_plugin;
mod libtest_log;
pub(crate) mod node_permissions;
mod plugins;
mod tail;

use std::path::{Path, PathBuf};

use anyhow::Context;

use crate::app::env::AppEnv;
use crate::test_runner::tail::Tail;
pub(crate) use event::{Outcome, TestEvent};
use go_log::GoLog;
use libtest_log::LibtestLog;
pub(crate) use plugins::install_node_plugins;
pub use plugins::{Plugins, install_python_plugins};

/// The files through which one run talks with its plugins.
pub(crate) struct RunnerFiles {
    /// The command's working directory.
    pub root: PathBuf,
    events_path: PathBuf,
    selection_path: Option<PathBuf>,
    events: Tail,
    go: (Tail, GoLog),
    libtest: (Tail, LibtestLog),
}

impl RunnerFiles {
    /// Creates them in `directory`. With a `selection`, only those tests will run.
    pub fn create(directory: &Path, selection: &[String]) -> anyhow::Result<RunnerFiles> {
        let events_path = std::path::absolute(directory.join("events"))?;
        let selection_path = (!selection.is_empty()).then(|| events_path.with_extension("tests"));
        if let Some(path) = &selection_path {
            std::fs::write(path, selection.join("\n") + "\n")?;
        }
        std::fs::create_dir(events_path.with_extension("retry"))?;
        let tail = |extension| Tail::create(&events_path.with_extension(extension));
        Ok(RunnerFiles {
            root: std::env::current_dir().context("reading the working directory")?,
            events: tail("")?,
            go: (tail("go")?, GoLog::default()),
            libtest: (tail("libtest")?, LibtestLog::default()),
            events_path,
            selection_path,
        })
    }

    pub fn add_to(&self, env: &mut AppEnv) {
        env.insert("MERIDIAN_TEST_EVENTS", &self.events_path.to_string_lossy());
        env.insert("MERIDIAN_TEST_ROOT", &self.root.to_string_lossy());
        env.unset
            .extend(["MERIDIAN_TEST_ID", "MERIDIAN_TEST_SELECTION"]);
        if let Some(path) = &self.selection_path {
            env.insert("MERIDIAN_TEST_SELECTION", &path.to_string_lossy());
        }
    }

    /// The events since the last call.
    pub fn new_events(&mut self) -> Vec<TestEvent> {
        let mut events = Vec::new();
        for line in self.events.new_lines() {
            match serde_json::from_str(&line) {
                Ok(event) => events.push(event),
                Err(error) => tracing::warn!(%error, line, "a plugin wrote an invalid event"),
            }
        }
        let (tail, log) = &mut self.go;
        for line in tail.new_lines() {
            log.read_line(&line, &mut events);
        }
        let (tail, log) = &mut self.libtest;
        for line in tail.new_lines() {
            log.read_line(&line, &mut events);
        }
        log.read_partial_line(&String::from_utf8_lossy(&tail.partial), &mut events);
        events
    }

    /// Tells the plugins that the SDK need not sleep before it retries this request, since its fault
    /// counts attempts and not time. With `as_timeout`, they report its closed connection as a timeout.
    pub fn allow_immediate_retry(&self, invocation: &str, as_timeout: bool) {
        self.write_for(invocation, "", if as_timeout { "timeout" } else { "" });
    }

    /// Leaves the fault `delay` or `idle` to the plugin.
    pub fn delegate(&self, invocation: &str, (effect, ms): (&str, u64)) {
        self.write_for(invocation, effect, &ms.to_string());
    }

    fn write_for(&self, invocation: &str, extension: &str, text: &str) {
        if invocation
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || it == '-')
        {
            // Without the file, the SDK sleeps as usual.
            let file = self.events_path.with_extension("retry").join(invocation);
            let _ = std::fs::write(file.with_extension(extension), text);
        }
    }
}

/// Such as `enter a`, or `Failed a: message`.
#[cfg(test)]
fn summary(event: &TestEvent) -> String {
    match event {
        TestEvent::Enter(scope) => format!("enter {}", scope.test.as_deref().unwrap_or_default()),
        TestEvent::Pause { test } => format!("pause {test}"),
        TestEvent::Unsupported { runner } => format!("unsupported {runner}"),
        TestEvent::End {
            test,
            outcome: Outcome::Failed,
            failure,
        } => format!("Failed {test}: {}", failure.message),
        TestEvent::End { test, outcome, .. } => format!("{outcome:?} {test}"),
        TestEvent::Call { invocation, .. } => format!("call {invocation}"),
        other => format!("{other:?}"),
    }
}
