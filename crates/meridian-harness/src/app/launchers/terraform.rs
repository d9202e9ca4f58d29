//! Protects the state of Terraform and OpenTofu. A new cluster lacks the keys of an existing state, so
//! the tool would replace them there.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use meridian_escape::terminal;
use serde::Deserialize;
use serde::de::IgnoredAny;
use zeroize::Zeroizing;

use super::scan::Invocation;
use crate::app::env_var::env_var;
use crate::app::project_file;

const STATE_FILE: &str = "terraform.tfstate";

/// A state can have key material.
type Contents = Zeroizing<Vec<u8>>;

/// Where the Terraform configurations of a command keep their state.
#[derive(Clone, Default)]
pub struct TerraformStates {
    directories: BTreeSet<PathBuf>,
    /// They need not exist yet.
    local_files: BTreeSet<PathBuf>,
    remote_backends: BTreeSet<String>,
    has_unknown_directory: bool,
}

/// The local states at one time. Dropping it restores them.
pub struct TerraformSnapshot {
    states: TerraformStates,
    contents: BTreeMap<PathBuf, Contents>,
    workspaces: BTreeSet<PathBuf>,
}

impl TerraformStates {
    pub(super) fn of(invocations: &[Invocation]) -> TerraformStates {
        let mut states = TerraformStates::default();
        let is_terraform =
            |it: &&Invocation| matches!(it.program.as_str(), "terraform" | "tofu" | "tflocal");
        for invocation in invocations.iter().filter(is_terraform) {
            let directory = Path::new(".")
                .join(&invocation.directory)
                .join(option(invocation, "chdir").unwrap_or_default());
            let directory: PathBuf = directory.components().collect();
            let is_known = directory.join(STATE_FILE).exists()
                || configuration_files(&directory).next().is_some();
            // A script has computed the directory, so it can be any of the project's.
            let directories = if is_known {
                [directory].into()
            } else {
                project_directories()
            };
            states.has_unknown_directory |= directories.is_empty();
            directories
                .into_iter()
                .for_each(|it| states.add(invocation, it));
        }
        states
    }

    fn add(&mut self, invocation: &Invocation, directory: PathBuf) {
        let (backend, path) = backend_of(&directory).unwrap_or(("local".into(), None));
        let given = ["state", "state-out"].map(|it| option(invocation, it));
        let files = given.into_iter().chain([path.as_deref(), Some(STATE_FILE)]);
        self.local_files
            .extend(files.flatten().map(|it| directory.join(it)));
        self.remote_backends
            .extend(Some(backend).filter(|it| it != "local"));
        self.directories.insert(directory);
    }

    fn workspaces(&self) -> impl Iterator<Item = PathBuf> {
        self.directories
            .iter()
            .flat_map(|it| entries(&it.join("terraform.tfstate.d")))
    }

    fn files(&self) -> Vec<PathBuf> {
        let of_workspaces = self.workspaces().map(|it| it.join(STATE_FILE));
        self.local_files
            .iter()
            .cloned()
            .chain(of_workspaces)
            .collect()
    }

    /// Copies each local state that has resources, and returns a warning for each existing state.
    ///
    /// # Errors
    /// A state cannot be read or copied.
    pub(crate) fn back_up(&self) -> anyhow::Result<Vec<String>> {
        const EFFECT: &str =
            "This cluster is new, so the command will drop or replace the keys in it";
        let mut warnings = Vec::new();
        for file in self.files() {
            let Some(contents) = read(&file)?.filter(|it| has_resources(it)) else {
                continue;
            };
            // The name depends on the contents, so no later run replaces this copy.
            let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(&*contents);
            let copy = file.with_added_extension(format!("meridian-{hash:016x}.backup"));
            write(&copy, Some(&contents))?;
            warnings.push(terminal(&format!(
                "{} has resources. {EFFECT}. A copy is in {}",
                file.display(),
                copy.display()
            )));
        }
        warnings.extend(self.remote_backends.iter().map(|it| {
            terminal(&format!("Terraform's state is in the backend `{it}`. {EFFECT}, and Meridian cannot copy or restore it: use a workspace of its own"))
        }));
        if self.has_unknown_directory {
            warnings.push(format!(
                "Meridian cannot find Terraform's state, so it keeps no copy. {EFFECT}"
            ));
        }
        Ok(warnings)
    }

    /// Nothing if the command runs no Terraform configuration that could be found.
    ///
    /// # Errors
    /// A state cannot be read.
    pub fn snapshot(self) -> anyhow::Result<Option<TerraformSnapshot>> {
        let mut contents = BTreeMap::new();
        for file in self.files_to_restore() {
            contents.extend(read(&file)?.map(|it| (file, it)));
        }
        let is_used = self
            .directories
            .iter()
            .any(|it| configuration_files(it).next().is_some());
        Ok(
            (is_used || !contents.is_empty()).then(|| TerraformSnapshot {
                workspaces: self.workspaces().collect(),
                states: self,
                contents,
            }),
        )
    }

    /// The states, their backups, and the files that name the selected workspace.
    fn files_to_restore(&self) -> impl Iterator<Item = PathBuf> {
        let selections = self
            .directories
            .iter()
            .map(|it| data_directory(it).join("environment"));
        self.files()
            .into_iter()
            .flat_map(|it| [it.with_added_extension("backup"), it])
            .chain(selections)
    }
}

impl TerraformSnapshot {
    /// # Errors
    /// A state cannot be written or removed.
    pub fn restore(&self) -> anyhow::Result<()> {
        let mut files = self
            .states
            .files_to_restore()
            .chain(self.contents.keys().cloned());
        files.try_for_each(|it| write(&it, self.contents.get(&it)))?;
        for added in self
            .states
            .workspaces()
            .filter(|it| !self.workspaces.contains(it))
        {
            // One that has other files stays.
            let _ = std::fs::remove_dir(added);
        }
        Ok(())
    }
}

impl Drop for TerraformSnapshot {
    fn drop(&mut self) {
        if let Err(error) = self.restore() {
            tracing::error!("Terraform's state was not restored: {error:#}");
        }
    }
}

/// The value of `-name=value` or `-name value`.
fn option<'a>(invocation: &'a Invocation, name: &str) -> Option<&'a str> {
    let words = &invocation.arguments;
    words.iter().enumerate().find_map(|(index, word)| {
        match word
            .strip_prefix('-')?
            .trim_start_matches('-')
            .strip_prefix(name)?
        {
            "" => words.get(index + 1).map(String::as_str),
            rest => rest.strip_prefix('='),
        }
    })
}

/// The type of the backend and its `path`: as `init` has recorded them, or else as they are configured.
fn backend_of(directory: &Path) -> Option<(String, Option<String>)> {
    let data = data_directory(directory);
    let recorded: serde_json::Value =
        serde_json::from_str(&project_file::read(&data.join(STATE_FILE))).unwrap_or_default();
    if let Some(name) = recorded["backend"]["type"].as_str() {
        let path = recorded["backend"]["config"]["path"].as_str();
        return Some((name.to_owned(), path.map(str::to_owned)));
    }
    configuration_files(directory).find_map(|file| {
        let text = project_file::read(&file);
        let lines = text.lines().map(str::trim);
        let block: String = lines
            .skip_while(|it| !it.starts_with("backend \"") && *it != "cloud {")
            .collect();
        let (header, body) = block.split('}').next()?.split_once('{')?;
        let quoted = |text: &str| text.split('"').nth(1).map(str::to_owned);
        let path = body.split_once("path").and_then(|it| quoted(it.1));
        Some((quoted(header).unwrap_or("cloud".into()), path))
    })
}

fn project_directories() -> BTreeSet<PathBuf> {
    let files = project_file::find(Path::new("."), |it| it == STATE_FILE || it.ends_with(".tf"));
    files
        .iter()
        .filter_map(|it| it.parent().map(Path::to_owned))
        .collect()
}

fn data_directory(directory: &Path) -> PathBuf {
    directory.join(env_var(&["TF_DATA_DIR"]).unwrap_or(".terraform".into()))
}

fn configuration_files(directory: &Path) -> impl Iterator<Item = PathBuf> {
    entries(directory).filter(|path| {
        [".tf", ".tofu", ".tf.json"]
            .iter()
            .any(|it| path.to_string_lossy().ends_with(it))
    })
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    directory
        .read_dir()
        .into_iter()
        .flatten()
        .flatten()
        .map(|it| it.path())
}

/// An encrypted state may have some.
fn has_resources(state: &[u8]) -> bool {
    #[derive(Deserialize)]
    struct State {
        resources: Vec<IgnoredAny>,
    }
    serde_json::from_slice(state).map_or(!state.is_empty(), |it: State| !it.resources.is_empty())
}

fn read(file: &Path) -> anyhow::Result<Option<Contents>> {
    let bytes = file.is_file().then(|| std::fs::read(file)).transpose();
    Ok(bytes
        .with_context(|| format!("reading {}", file.display()))?
        .map(Zeroizing::new))
}

/// Without contents, it removes the file. An existing file keeps its permissions.
fn write(file: &Path, contents: Option<&Contents>) -> anyhow::Result<()> {
    let replace = |bytes: &Contents| {
        file.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let mut options = std::fs::File::options();
        options
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(file)?
            .write_all(bytes)
    };
    if read(file)?.as_ref() == contents {
        return Ok(());
    }
    let written = contents.map_or_else(|| std::fs::remove_file(file), replace);
    written.with_context(|| format!("writing {}", file.display()))
}
