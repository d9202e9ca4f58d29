//! Turns CloudTrail records into a scenario that makes the same calls and gets the same results.
//!
//! | stage | does |
//! |---|---|
//! | `decode` | finds the records in a text, however it was exported |
//! | `normalize` | reduces a record to what matters, and drops repeats |
//! | `keys` | finds out which key each record is about, and of what kind it is |
//! | `rotations` | connects the request of each rotation with the record that shows its end |
//! | `order` | puts the records of one second into an order that can have happened |
//! | `infer` | adds the state before the first record, missing calls, waits and faults |
//! | `write` | writes the YAML |
//! | `verify` | checks and simulates it, and corrects the steps that end differently |
//!
//! `model` predicts the result of a call for `order` and `infer`. It knows only the states of keys
//! and aliases, and is cheap to copy, which a search through orders needs.

mod call;
mod decode;
mod infer;
mod key_kind;
mod keys;
mod model;
mod normalize;
mod order;
mod rotations;
mod tally;
mod verify;
mod write;

use std::collections::BTreeSet;

use meridian_input::{FileError, limits};

pub use tally::{Reason, Tally};

use crate::decode::Found;
use crate::normalize::Record;

/// The KMS records of the files that have been added.
#[derive(Default)]
pub struct Trail {
    records: Vec<Record>,
    identities: BTreeSet<String>,
    tally: Tally,
}

/// A scenario, and what became of each record.
#[derive(Debug)]
pub struct Conversion {
    /// The text of the scenario file. It passes `meridian scenario check`.
    pub text: String,
    pub tally: Tally,
    /// The expectations that a simulated run still misses.
    pub unmet: Vec<String>,
}

/// Why a trail gives no scenario.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("no KMS call to play: {0}")]
    Empty(Tally),
    #[error("the scenario would have {count} {what}, and the limit is {limit}")]
    TooLarge {
        what: &'static str,
        count: usize,
        limit: usize,
    },
    #[error("the records give no valid scenario: {0}")]
    Invalid(String),
}

impl Error {
    fn if_over(what: &'static str, count: usize, limit: usize) -> Result<(), Error> {
        match count > limit {
            true => Err(Error::TooLarge { what, count, limit }),
            false => Ok(()),
        }
    }
}

impl Trail {
    /// Adds the records in the text of the file `name`.
    ///
    /// # Errors
    /// The text has a syntax error, or is in no known form.
    pub fn add(&mut self, name: &str, text: &str) -> Result<(), FileError> {
        let mut records = Vec::new();
        let tally = &mut self.tally;
        let decoded = decode::decode(text, &mut |found| {
            tally.read += 1;
            match found {
                Found::Other => tally.skip(Reason::NoRecord, ""),
                Found::Record(fields) => match normalize::record(&fields) {
                    Ok(record) => records.push(record),
                    Err((reason, event)) => tally.skip(reason, event),
                },
            }
        });
        let listing = decoded.map_err(|(position, what)| FileError::at(name, position, what))?;
        normalize::oldest_first(&mut records, listing);
        for mut record in records {
            let identity = record.identity.take();
            match identity.is_none_or(|it| self.identities.insert(it)) {
                true => self.records.push(record),
                false => self.tally.skip(Reason::Duplicate, ""),
            }
        }
        Ok(())
    }

    /// Makes the scenario.
    ///
    /// # Errors
    /// No record can be played, or the scenario would exceed a limit.
    pub fn into_scenario(self) -> Result<Conversion, Error> {
        let Trail {
            mut records,
            mut tally,
            ..
        } = self;
        records.sort_by_key(|record| record.at_ms);
        let (keys, entries) = keys::identify(records, &mut tally);
        Error::if_over("steps", entries.len(), limits::STEPS)?;
        let beginning = infer::beginning(&keys, &entries);
        let entries = order::order(entries, &beginning.state);
        verify::converted(&keys, &beginning, &entries, &tally)
    }
}
