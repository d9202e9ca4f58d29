//! A history as a file: JSON lines, the first of which names the format, its version and the
//! regions at the start. A durable format: golden bytes are under test.
//!
//! Version 3 adds the lines `region_added`, `reset` and `restored`, and version 4 `outcome` and
//! `other_request`. Version 5 adds when a rotation or the creation of a replica ends, and version 6
//! `waited` and `run_ended`.
//! A history is written as the oldest version that has all its lines.

use std::io::{self, BufRead};

use meridian_kms::RegionName;
use serde::{Deserialize, Serialize};

use crate::history::HistoryEvent;
use crate::{Judge, Verdict};

/// The version of a history without events.
pub const VERSION: u32 = 1;

/// The name that the first line begins with.
const FORMAT: &str = "meridian history";

/// Characters of the parser's message that an error repeats, at most.
const CAUSE_CHARS_MAX: usize = 500;

/// The first line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Header {
    format: String,
    version: u32,
    regions: Vec<RegionName>,
}

/// The events of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct History {
    /// All regions, including those added later, in the order in which the lines count them.
    pub regions: Vec<RegionName>,
    /// Everything that was seen, in order.
    pub seen: Vec<HistoryEvent>,
}

/// Why a file is no history.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The first line is missing or something else.
    #[error("not a history file: the first line is not a history header")]
    NoHeader,
    /// Written by a later release.
    #[error("unsupported history version {0}; this release reads versions 1, 3, 4, 5 and 6")]
    Version(u32),
    /// The header has a member of the wrong kind.
    #[error("in the first line of the history, {0}")]
    Header(&'static str),
    /// A line that says nothing.
    #[error("line {line} of the history {}", describe(.error))]
    Line {
        /// Counted from 1.
        line: usize,
        /// What the parser says.
        error: serde_json::Error,
    },
    /// A line about a region that the first line does not have.
    #[error("line {line} of the history refers to a region that is not in its header")]
    Region {
        /// Counted from 1.
        line: usize,
    },
    /// The file cannot be read.
    #[error("reading the history: {0}")]
    Io(#[from] io::Error),
}

/// The parser counts lines within the one line that it was given, so its own position is left out.
fn describe(error: &serde_json::Error) -> String {
    if !error.is_data() {
        let column = error.column();
        return format!("is not valid JSON at column {column}; each event must be on one line");
    }
    let text = error.to_string();
    let text = text.rsplit_once(" at line ").map_or(&*text, |it| it.0);
    let cause = match text.rsplit_once(", expected ") {
        _ if text.starts_with("unknown variant") => text.replacen("variant", "name", 1),
        Some((found, _)) if text.starts_with("invalid ") => {
            let found = found.split_once(": ").map_or(found, |it| it.1);
            format!("a member cannot be {found}")
        }
        _ => text.to_owned(),
    };
    let cause: String = cause.chars().take(CAUSE_CHARS_MAX).collect();
    format!("is not an event: {cause}")
}

/// Reads a history one event at a time. A last line that was cut off, because the writer was killed,
/// is left out.
pub struct Reader<R> {
    input: R,
    regions: Vec<RegionName>,
    buffer: Vec<u8>,
    /// The number of the last line read, counted from 1.
    line: usize,
}

impl<R: BufRead> Reader<R> {
    /// Reads the first line.
    ///
    /// # Errors
    /// It is not the header of a history, or has an unknown version.
    pub fn new(input: R) -> Result<Reader<R>, HistoryError> {
        let mut reader = Reader {
            input,
            regions: Vec::new(),
            buffer: Vec::new(),
            line: 0,
        };
        reader.read_line()?;
        reader.regions = read_header(&reader.buffer)?.regions;
        Ok(reader)
    }

    /// Reads the next line that is not blank into the buffer.
    fn read_line(&mut self) -> io::Result<()> {
        loop {
            self.buffer.clear();
            self.line += 1;
            let length = self.input.read_until(b'\n', &mut self.buffer)?;
            if length == 0 || !self.buffer.trim_ascii().is_empty() {
                return Ok(());
            }
        }
    }

    /// The regions of the header, and those that the events read so far have added.
    pub fn regions(&self) -> &[RegionName] {
        &self.regions
    }

    fn read_event(&mut self) -> Result<Option<HistoryEvent>, HistoryError> {
        self.read_line()?;
        let line = self.line;
        let event = match parse(&self.buffer) {
            Ok(event) => event,
            Err(error) if !error.is_data() && !self.buffer.ends_with(b"\n") => return Ok(None),
            Err(error) => return Err(HistoryError::Line { line, error }),
        };
        if let HistoryEvent::RegionAdded { name, .. } = &event
            && !self.regions.contains(name)
        {
            self.regions.push(name.clone());
        }
        if event.regions().any(|region| region >= self.regions.len()) {
            return Err(HistoryError::Region { line });
        }
        Ok(Some(event))
    }
}

impl<R: BufRead> Iterator for Reader<R> {
    type Item = Result<HistoryEvent, HistoryError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read_event().transpose()
    }
}

// The two parsers are not generic, so that they are compiled and optimized in this crate.
fn parse(line: &[u8]) -> serde_json::Result<HistoryEvent> {
    serde_json::from_slice(line.trim_ascii_end())
}

fn read_header(line: &[u8]) -> Result<Header, HistoryError> {
    let value: serde_json::Value =
        serde_json::from_slice(line).map_err(|_| HistoryError::NoHeader)?;
    if value["format"] != FORMAT {
        return Err(HistoryError::NoHeader);
    }
    let no_version =
        HistoryError::Header("`version` must be the number 1, 3, 4, 5 or 6, without quotes");
    let no_regions = HistoryError::Header("`regions` must be a list of names such as eu-west-1");
    let version = value["version"].as_u64().ok_or(no_version)?;
    match u32::try_from(version).unwrap_or(u32::MAX) {
        VERSION | 3..=6 => serde_json::from_value(value).map_err(|_| no_regions),
        other => Err(HistoryError::Version(other)),
    }
}

/// Judges a history without holding its events in memory, and counts them. `open` is called a
/// second time only to find the causes of a violation.
///
/// # Errors
/// The history cannot be opened or read.
pub fn judge_stream<R: BufRead>(
    open: impl Fn() -> io::Result<R>,
) -> Result<(Verdict, usize), HistoryError> {
    let reader = Reader::new(open()?)?;
    let mut judge = Judge::new(reader.regions().to_vec());
    let (mut events, mut judged) = (0, 0);
    for event in reader {
        let event = event?;
        events += 1;
        if !judge.has_objected() {
            judge.see(&event);
            judged += 1;
        }
    }
    if judge.has_objected() {
        let past: Result<Vec<_>, _> = Reader::new(open()?)?.take(judged).collect();
        judge.find_causes(&past?);
    }
    Ok((judge.close().0, events))
}

impl History {
    /// The text of the file.
    pub fn write(&self) -> String {
        let versions = self.seen.iter().map(HistoryEvent::format_version);
        let version = versions.max().unwrap_or(VERSION);
        let mut text = header(self.first_regions(), version);
        for seen in &self.seen {
            text += &line(seen);
        }
        text
    }

    /// Reads what [`History::write`] wrote, or the part of it that was written
    /// before the writer was killed: a last line without its end is left out.
    ///
    /// # Errors
    /// [`HistoryError`], with the line where it is one line's fault.
    pub fn read(text: &str) -> Result<History, HistoryError> {
        let mut reader = Reader::new(text.as_bytes())?;
        let seen = reader.by_ref().collect::<Result<_, _>>()?;
        Ok(History {
            regions: reader.regions,
            seen,
        })
    }

    /// The regions at the start: those that no event adds.
    fn first_regions(&self) -> &[RegionName] {
        let mut regions = self.regions.as_slice();
        for event in self.seen.iter().rev() {
            if let HistoryEvent::RegionAdded { name, .. } = event
                && let Some((last, others)) = regions.split_last()
                && last == name
            {
                regions = others;
            }
        }
        regions
    }

    /// When the last thing was seen, in milliseconds since it began.
    pub fn end_ms(&self) -> i64 {
        let times = self.seen.iter().filter_map(|seen| seen.at_ms());
        times.max().unwrap_or_default()
    }

    pub fn judge(&self) -> Verdict {
        let mut judge = Judge::new(self.first_regions().to_vec());
        for (index, seen) in self.seen.iter().enumerate() {
            judge.see(seen);
            if judge.has_objected() {
                judge.find_causes(&self.seen[..=index]);
                break;
            }
        }
        judge.close().0
    }
}

/// The first line of a history of these regions, with its line break.
pub fn header(regions: &[RegionName], version: u32) -> String {
    line(&Header {
        format: FORMAT.into(),
        version,
        regions: regions.to_vec(),
    })
}

/// The line of one event, with its line break.
pub fn seen_line(seen: &HistoryEvent) -> String {
    line(seen)
}

fn line(value: &impl Serialize) -> String {
    let mut text = serde_json::to_string(value).expect("a history has no unrepresentable part");
    text.push('\n');
    text
}
