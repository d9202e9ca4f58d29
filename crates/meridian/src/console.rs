//! What a command tells its user: progress as it happens, then one answer.
//!
//! With `--output json` standard output holds JSON and nothing else, so
//! progress is left out. [`activity`] fills the pauses, on standard error.
//!
//! Everything is escaped by [`rendered`] as it is printed, so no caller has to.

use std::fmt::Display;
use std::io::Write;

use meridian_escape::terminal_lines;
use serde_json::Value;

use crate::activity;
use crate::args::OutputFormat;
pub use crate::style::{bad, bold, dim, good, rendered};
use crate::table::Table;

/// Standard output in the format that was asked for. Colours are left out by
/// themselves when nobody sees them.
#[derive(Clone, Copy)]
pub struct Console {
    format: OutputFormat,
    /// On standard error: standard output is somebody else's.
    to_errors: bool,
}

impl Console {
    pub fn new(format: OutputFormat) -> Self {
        Self {
            format,
            to_errors: false,
        }
    }

    /// Text on standard error, beside a program that has standard output to itself.
    pub fn beside_a_program() -> Self {
        Self {
            format: OutputFormat::Table,
            to_errors: true,
        }
    }

    /// Whether a program reads the answer.
    pub fn is_json(self) -> bool {
        self.format == OutputFormat::Json
    }

    /// A line for people.
    pub fn say(self, line: impl AsRef<str>) {
        match self.is_json() {
            true => {}
            false if self.to_errors => activity::suspended(|| {
                let _ = writeln!(anstream::stderr(), "{}", rendered(line.as_ref()));
            }),
            false => print(&rendered(line.as_ref())),
        }
    }

    /// A table for people.
    pub fn table(self, table: &Table) {
        let mut lines = table.lines().into_iter();
        if let Some(headings) = lines.next() {
            self.say(dim(&headings));
        }
        lines.for_each(|line| self.say(line));
    }

    /// The answer for programs.
    pub fn document(self, document: &Value) {
        if self.is_json() {
            let mut document = document.clone();
            meridian_compat::output::add_to_verdict(&mut document);
            print(&terminal_lines(&format!("{document:#}")));
        }
    }

    /// One of several documents for programs, on a line of its own.
    pub fn event(self, document: &Value) {
        if self.is_json() {
            print(&terminal_lines(&document.to_string()));
        }
    }
}

fn print(line: &str) {
    // Nobody is left to be told when the reader of a pipe went away.
    activity::suspended(|| drop(writeln!(anstream::stdout(), "{line}")));
}

/// An error for programs, on standard error.
pub fn error_document(document: &Value) {
    let text = terminal_lines(&format!("{document:#}"));
    activity::suspended(|| drop(writeln!(anstream::stderr(), "{text}")));
}

/// A line on standard error.
pub fn warn(text: impl Display) {
    Console::beside_a_program().say(format!("{} {text}", bold("warning:")));
}

/// Such as `1 fault` or `2 faults`.
pub fn counted(count: impl Display, noun: &str) -> String {
    match count.to_string() {
        one if one == "1" => format!("1 {noun}"),
        other => format!("{other} {noun}s"),
    }
}

/// Each line once, with its count if it is repeated.
pub fn without_repeats(lines: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut counts = std::collections::BTreeMap::new();
    for (position, line) in lines.into_iter().enumerate() {
        counts.entry(line).or_insert((position, 0_usize)).1 += 1;
    }
    let mut lines: Vec<_> = counts.into_iter().collect();
    lines.sort_by_key(|it| it.1);
    let with_count = |(line, (_, count))| match count {
        1 => line,
        _ => format!("{line} ({count} times)"),
    };
    lines.into_iter().map(with_count).collect()
}
