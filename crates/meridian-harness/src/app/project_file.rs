//! Reads files of the user's project that are not addressed to Meridian, such as a Makefile.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

const BYTES_MAX: u64 = 1 << 20;
const ENTRIES_MAX: usize = 20_000;

const SKIPPED_FOLDERS: [&str; 7] = [
    "build",
    "dist",
    "docs",
    "node_modules",
    "site-packages",
    "target",
    "vendor",
];

/// Empty if it is missing, large, binary or not a regular file. It may hold secrets.
pub fn read(path: &Path) -> Zeroizing<String> {
    let is_readable = path
        .metadata()
        .is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX);
    let bytes = is_readable.then(|| std::fs::read(path).ok()).flatten();
    let bytes = Zeroizing::new(bytes.unwrap_or_default());
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    Zeroizing::new(match bytes.contains(&0) {
        true => String::new(),
        false => String::from_utf8_lossy(bytes).into_owned(),
    })
}

/// The files with a matching name, outside dependencies and build output. Breadth first, without following links.
pub fn find(root: &Path, matches: impl Fn(&str) -> bool) -> Vec<PathBuf> {
    let (mut folders, mut files) = (VecDeque::from([root.to_owned()]), Vec::new());
    let mut left = ENTRIES_MAX;
    while let Some(folder) = folders.pop_front() {
        let entries = folder.read_dir().into_iter().flatten().flatten();
        let mut entries: Vec<_> = entries.take(left).collect();
        left -= entries.len();
        entries.sort_by_key(std::fs::DirEntry::file_name);
        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            if entry.file_type().is_ok_and(|it| it.is_dir()) {
                let is_hidden = name.starts_with('.') && name != ".github";
                if !is_hidden && !SKIPPED_FOLDERS.contains(&name.as_str()) {
                    folders.push_back(entry.path());
                }
            } else if matches(&name) {
                files.push(entry.path());
            }
        }
    }
    files
}
