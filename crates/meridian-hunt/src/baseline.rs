//! The findings that a team has accepted: a text file with one ID per line, and comments after `#`.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, bail};
use meridian_escape::terminal;
use meridian_input::file::read_text;
use meridian_input::limits::BASELINE_FILE;

use crate::cause::Rule;
use crate::finding::Finding;
use crate::kind::Kind;
use crate::report::{Report, Status};

const HEADER_START: &str = "# Accepted findings of `meridian hunt`, format ";
const BEFORE_RELEASE: &str = "rules of ";

/// The major, minor and patch number.
type Release = [u32; 3];

/// That of a baseline which names none.
const DEFAULT_RELEASE: Release = [0, 4, 0];

/// The first release that could report a finding.
fn first_release(finding: &Finding) -> Release {
    match (finding.rule, finding.kind) {
        (_, Some(Kind::Streams)) => [0, 5, 0],
        _ if finding.waited.is_some() => [0, 5, 0],
        (Rule::NoBackoff | Rule::StaleCache, _) | (Rule::Expiry, None) => [0, 4, 0],
        _ => [0, 0, 0],
    }
}

fn parse_release(text: &str) -> Option<Release> {
    let numbers = text
        .split([':', '-'])
        .next()?
        .split('.')
        .map(|it| it.trim().parse().ok());
    numbers.collect::<Option<Vec<u32>>>()?.try_into().ok()
}

#[derive(Debug, Default)]
pub struct Baseline {
    /// The release that last updated it. Nothing without a file.
    release: Option<Release>,
    /// Each ID with its line, and with the lines of comments above it.
    entries: BTreeMap<String, String>,
}

impl Baseline {
    /// # Errors
    /// The file cannot be read, or a line does not begin with an ID.
    pub fn read(path: &Path) -> anyhow::Result<Baseline> {
        let baseline = Baseline::parse(&read_text(path, BASELINE_FILE)?);
        baseline.with_context(|| format!("reading the baseline {}", path.display()))
    }

    pub(crate) fn parse(text: &str) -> anyhow::Result<Baseline> {
        let (mut entries, mut comments) = (BTreeMap::new(), String::new());
        let mut release = DEFAULT_RELEASE;
        for (index, line) in text.replace("\r\n", "\n").split(['\n', '\r']).enumerate() {
            let line = line.trim();
            if let Some((_, text)) = line
                .strip_prefix(HEADER_START)
                .and_then(|it| it.split_once(BEFORE_RELEASE))
            {
                release = parse_release(text).with_context(|| {
                    format!(
                        "line {}: expected a release such as 0.5.0 after `{BEFORE_RELEASE}`",
                        index + 1
                    )
                })?;
            }
            if line.is_empty() || line.starts_with(HEADER_START) {
                continue;
            }
            comments += &format!("{line}\n");
            let id = line
                .split('#')
                .next()
                .unwrap_or_default()
                .trim()
                .to_lowercase();
            if id.is_empty() {
                continue;
            }
            let is_id = id.rsplit_once('-').is_some_and(|(rule, hash)| {
                let is_rule = rule.chars().all(|it| it.is_ascii_lowercase() || it == '-');
                is_rule && hash.len() == 8 && hash.chars().all(|it| it.is_ascii_hexdigit())
            });
            if !is_id {
                bail!(
                    "line {}: {id:?} is not a finding ID such as stale-read-3fa9c21b",
                    index + 1
                );
            }
            entries.insert(id, std::mem::take(&mut comments));
        }
        Ok(Baseline {
            release: Some(release),
            entries,
        })
    }

    pub(crate) fn apply_to(&self, finding: &mut Finding) {
        finding.accepted = finding
            .aliases
            .iter()
            .chain([&finding.id])
            .any(|it| self.accepts(it));
        finding.newer_than_baseline = self.release.is_some_and(|it| it < first_release(finding));
    }

    fn accepts(&self, id: &str) -> bool {
        self.entries.contains_key(id)
    }

    /// The IDs that a hunt which tried everything did not find again.
    pub fn fixed<'a>(&'a self, report: &Report) -> Vec<&'a str> {
        let tried_all = report.status() != Status::NothingToTry
            && report.is_complete()
            && !report.is_restricted;
        let is_fixed = |id: &&String| tried_all && report.findings.iter().all(|it| !it.has_id(id));
        self.entries
            .keys()
            .filter(is_fixed)
            .map(String::as_str)
            .collect()
    }

    /// The text of a file that accepts all findings of a report, and keeps the user's comments.
    pub fn updated(&self, report: &Report) -> String {
        let mut entries = self.entries.clone();
        for id in self.fixed(report) {
            entries.remove(id);
        }
        for finding in &report.findings {
            let place = finding.location.as_ref().map(|it| format!("{}: ", it.file));
            // A line break would end the comment.
            let comment = terminal(&(place.unwrap_or_default() + &finding.title()));
            let line = format!("{}  # {comment}\n", finding.id);
            entries.entry(finding.id.clone()).or_insert(line);
        }
        format!(
            "{HEADER_START}6, {BEFORE_RELEASE}{}: one ID per line.\n{}",
            env!("CARGO_PKG_VERSION"),
            entries.into_values().collect::<String>()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_any_editor_saves_it() {
        let text = "\u{feff}# ours\r\n\r\n  Stale-Read-3FA9C21B\t# why\r\ngives-up-00000000";
        let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes().to_vec(), utf16] {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(file.path(), bytes).unwrap();
            let baseline = Baseline::read(file.path()).unwrap();
            assert!(
                baseline.accepts("stale-read-3fa9c21b") && baseline.accepts("gives-up-00000000")
            );
            assert_eq!(baseline.entries.len(), 2);
        }
    }

    #[test]
    fn a_line_without_an_id_is_named() {
        let error = Baseline::parse("# ours\r\nstale-read\r\n").unwrap_err();
        assert!(
            error.to_string().starts_with("line 2: \"stale-read\""),
            "{error}"
        );
    }
}
