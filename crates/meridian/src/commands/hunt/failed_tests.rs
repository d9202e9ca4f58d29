//! The names of tests that failed, as their runner prints them: cargo test, pytest, or the test runner of
//! node in either of its forms.

use std::path::Path;

/// Reads them out of the output of a command that ran in this directory.
pub fn printed(output: &str, directory: &Path) -> Vec<String> {
    let lines: Vec<&str> = output.lines().map(str::trim).collect();
    let failed = (0..lines.len()).filter_map(|at| {
        let (line, rest) = (lines[at], &lines[at + 1..]);
        of_cargo(line)
            .or_else(|| of_pytest(line))
            .or_else(|| in_words(line, rest.first()?, directory))
            .or_else(|| in_tap(line, rest, directory))
    });
    failed.collect()
}

/// `test NAME ... FAILED`, or with `--quiet` `NAME --- FAILED`.
fn of_cargo(line: &str) -> Option<String> {
    let full = || line.strip_prefix("test ")?.strip_suffix(" ... FAILED");
    full().or(line.strip_suffix(" --- FAILED")).map(Into::into)
}

/// `FAILED FILE::NAME - MESSAGE`. It counts when the user's own `--junitxml` has replaced ours.
fn of_pytest(line: &str) -> Option<String> {
    let rest = line.strip_prefix("FAILED ")?;
    let name = rest.split_once(" - ").map_or(rest, |(name, _)| name);
    name.contains("::").then(|| name.to_owned())
}

/// `test at FILE:LINE:COLUMN`, and on the next line `✖ NAME (DURATION)`.
fn in_words(line: &str, next: &str, directory: &Path) -> Option<String> {
    let place = line.strip_prefix("test at ")?;
    let (name, _) = next.strip_prefix("✖ ")?.rsplit_once(" (")?;
    Some(with_file(place, name, directory))
}

/// `not ok NUMBER - NAME`, and then what is known of the failure.
fn in_tap(line: &str, rest: &[&str], directory: &Path) -> Option<String> {
    let (_, name) = line.strip_prefix("not ok ")?.split_once(" - ")?;
    let known = || rest.iter().take_while(|line| **line != "...");
    let value = |key: &str| known().find_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
    if value("failureType") == Some("'subtestsFailed'") {
        // Those have their own lines.
        return None;
    }
    let place = value("location").unwrap_or_default().trim_matches('\'');
    Some(with_file(place, name, directory))
}

/// `FILE::NAME`, as the names of pytest are.
fn with_file(place: &str, name: &str, directory: &Path) -> String {
    let file = place.rsplitn(3, ':').last().unwrap_or_default();
    let short = Path::new(file).strip_prefix(directory);
    let file = short.map_or(file.into(), |short| short.to_string_lossy());
    match file.is_empty() {
        true => name.to_owned(),
        false => format!("{file}::{name}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failed(output: &str) -> Vec<String> {
        printed(output, Path::new("/app"))
    }

    #[test]
    fn cargo_names_the_module() {
        let output = "test keys::opens ... ok\ntest keys::rotates ... FAILED\n\nfailures:\n    \
                      keys::rotates\n\ntest result: FAILED. 1 passed; 1 failed\n";
        assert_eq!(failed(output), ["keys::rotates"]);
    }

    #[test]
    fn quiet_cargo_and_pytest_name_their_tests() {
        let output = "keys::rotates --- FAILED\nFAILED test_a.py::test_b[1] - assert 0\n";
        assert_eq!(failed(output), ["keys::rotates", "test_a.py::test_b[1]"]);
    }

    #[test]
    fn node_names_the_file() {
        let words = "✖ rotates (2.09ms)\n  Error: no\n✖ failing tests:\n\n\
                     test at test/keys.test.js:4:1\n✖ rotates (a key) (2.09ms)\n  Error: no\n";
        assert_eq!(failed(words), ["test/keys.test.js::rotates (a key)"]);
        let tap = "ok 1 - opens\n# Subtest: keys\n    not ok 1 - rotates\n      ---\n      \
                   location: '/app/test/keys.test.js:6:3'\n      failureType: 'testCodeFailure'\n      \
                   ...\nnot ok 2 - keys\n  ---\n  failureType: 'subtestsFailed'\n  ...\n";
        assert_eq!(failed(tap), ["test/keys.test.js::rotates"]);
        assert_eq!(failed("Error: not ok"), [""; 0]);
    }
}
