//! The scripts that run once the cluster is ready, and how far they are.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::Context as _;
use serde::Serialize;

/// The suffixes of the files in a directory that are scripts.
const SUFFIXES: [&str; 2] = ["sh", "py"];

/// Serialized with LocalStack's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum ScriptState {
    #[serde(rename = "UNKNOWN")]
    Waiting,
    Running,
    Successful,
    Error,
}

#[derive(Debug, Default)]
pub struct InitScripts(Mutex<Vec<(PathBuf, ScriptState)>>);

impl InitScripts {
    /// Takes each file as it is, and from each directory its scripts, in LocalStack's order: by
    /// name, and those of subdirectories last.
    ///
    /// # Errors
    /// A path does not exist, or cannot be read.
    pub fn find(paths: &[PathBuf]) -> anyhow::Result<InitScripts> {
        let mut scripts = Vec::new();
        for path in paths {
            let found = std::fs::metadata(path).and_then(|metadata| {
                if metadata.is_dir() {
                    return add_directory(path, &mut scripts);
                }
                scripts.push(path.clone());
                Ok(())
            });
            found.with_context(|| format!("reading the init script {}", path.display()))?;
        }
        let scripts = scripts.into_iter().map(|it| (it, ScriptState::Waiting));
        Ok(InitScripts(Mutex::new(scripts.collect())))
    }

    /// All scripts, in the order in which they run.
    pub fn list(&self) -> Vec<(PathBuf, ScriptState)> {
        self.lock().clone()
    }

    /// Sets the state of the script at this position of [`InitScripts::list`].
    pub fn set_state(&self, position: usize, state: ScriptState) {
        self.lock()[position].1 = state;
    }

    /// Whether every script has ended, successfully or not.
    pub fn are_completed(&self) -> bool {
        let has_ended = |state| matches!(state, ScriptState::Successful | ScriptState::Error);
        self.lock().iter().all(|(_, state)| has_ended(*state))
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(PathBuf, ScriptState)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn add_directory(directory: &Path, scripts: &mut Vec<PathBuf>) -> std::io::Result<()> {
    let (mut files, mut directories) = (Vec::new(), Vec::new());
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        let path = entry.path();
        let is_script = SUFFIXES
            .iter()
            .any(|it| path.extension() == Some(it.as_ref()));
        // A Kubernetes volume has each file a second time, in a directory that begins with `..`.
        let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
        if entry.file_type()?.is_dir() && !is_hidden {
            directories.push(path);
        } else if is_script && path.is_file() {
            files.push(path);
        }
    }
    files.sort();
    directories.sort();
    scripts.append(&mut files);
    directories
        .iter()
        .try_for_each(|it| add_directory(it, scripts))
}
