//! Hashes the project's code, so that a continued hunt notices a change.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use meridian_harness::app::project_file;
use meridian_harness::trace::Trace;

use crate::suite::hash;

/// Formats that tests often write, such as JSON and XML, are left out.
const EXTENSIONS: &str = "c cc cjs cpp cs cts ex go groovy h java js jsx kt lock mjs mod mts php py rb rs scala sh swift tf tfvars tofu toml ts tsx";

/// By file name: the source files below the working directory, those on a stack, and `inputs`.
pub fn source_hashes(fault_free: &Trace, inputs: &[PathBuf]) -> BTreeMap<String, u64> {
    let is_source = |name: &str| {
        let extension = name.rsplit_once('.').map(|it| it.1);
        ["Makefile", "package.json", "pom.xml", ".tf.json"]
            .iter()
            .any(|it| name.ends_with(it))
            || EXTENSIONS.split(' ').any(|it| Some(it) == extension)
    };
    let frames = fault_free.requests.iter().flat_map(|it| &it.stack);
    let mut files: BTreeSet<PathBuf> = frames.map(|it| PathBuf::from(&it.file)).collect();
    files.extend(project_file::find(Path::new("."), is_source));
    files.extend(inputs.iter().cloned());
    let entry = |path: &PathBuf| {
        let name = path.strip_prefix(".").unwrap_or(path).display().to_string();
        let (metadata, text) = (
            path.metadata().ok().filter(|it| it.is_file())?,
            project_file::read(path),
        );
        // Its date stands for the contents of a large or binary file.
        let modified = metadata
            .modified()
            .ok()
            .filter(|_| text.is_empty() && metadata.len() > 0);
        Some((name, hash((modified, text.as_str()))))
    };
    files.iter().filter_map(entry).collect()
}
