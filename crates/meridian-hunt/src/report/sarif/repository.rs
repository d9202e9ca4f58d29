//! Finds the files of findings in the Git repository, from whose root code scanning resolves paths.

use std::path::{Path, PathBuf};
use std::process::Command;

use meridian_escape::url_path;

/// Relative to the root of the repository, or to the working directory if there is none. A file
/// elsewhere gets a `file:` URI.
pub(super) fn uri(file: &Path) -> String {
    let path = from_root(file).unwrap_or_else(|| file.to_owned());
    let scheme = if path.is_absolute() { "file://" } else { "" };
    format!("{scheme}{}", url_path(path.as_os_str().as_encoded_bytes()))
}

fn from_root(file: &Path) -> Option<PathBuf> {
    let directory = std::env::current_dir().ok()?;
    let root = directory.ancestors().find(|it| it.join(".git").exists())?;
    let path = file.canonicalize().unwrap_or_else(|_| directory.join(file));
    Some(path.strip_prefix(root).unwrap_or(&path).to_owned())
}

/// The file and line that define a test of Go (`DIRECTORY::NAME`) or Rust (`CRATE::MODULE::NAME`),
/// whose runners report no lines. `None` without Git, or if the definition is ambiguous.
pub(super) fn test_definition(test: &str) -> Option<(PathBuf, u32)> {
    let (scope, name) = test.rsplit_once("::")?;
    let mut in_go = grep(
        &format!("func {name}("),
        &format!(":(glob){scope}/*_test.go"),
    );
    if in_go.len() == 1 {
        return in_go.pop();
    }
    let named_in_scope = |file: &Path| {
        let path = file.with_extension("").to_string_lossy().replace('-', "_");
        let modules = scope.split("::");
        modules
            .filter(|module| path.split('/').any(|it| it == *module))
            .count()
    };
    let mut in_rust = grep(&format!("fn {name}()"), "*.rs");
    let most = in_rust.iter().map(|it| named_in_scope(&it.0)).max()?;
    in_rust.retain(|it| named_in_scope(&it.0) == most);
    in_rust.pop().filter(|_| in_rust.is_empty())
}

/// The lines of tracked files that contain the text.
fn grep(text: &str, pathspec: &str) -> Vec<(PathBuf, u32)> {
    let output = Command::new("git")
        .args(["grep", "--no-color", "--no-full-name", "--null", "-nF"])
        .args(["-e", text, "--", pathspec])
        .output();
    let stdout = output.map(|it| it.stdout).unwrap_or_default();
    let parse = |line: &str| {
        let mut fields = line.split('\0');
        Some((fields.next()?.into(), fields.next()?.parse().ok()?))
    };
    String::from_utf8_lossy(&stdout)
        .lines()
        .filter_map(parse)
        .collect()
}
