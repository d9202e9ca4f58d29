//! Searches for the faults that an application's tests do not survive.
//!
//! A fault-free run shows which test makes each call and from which line (`suite.rs`).
//! `rules.rs` says which faults apply to a call, and `plan.rs` keeps one candidate for each call
//! path. `schedule.rs` puts faults for many tests into one run, `verdict.rs` judges each test, and
//! `search.rs` confirms a failure with that test alone before it becomes a [`Finding`].
//!
//! Nothing here parses a command line or prints.

mod advice;
mod baseline;
mod cause;
mod describe;
mod error_line;
mod finding;
mod gaps;
mod group;
mod kind;
mod merging;
mod plan;
mod race;
#[cfg(any(test, debug_assertions))]
mod recorded;
mod report;
mod rules;
mod runner;
mod saved;
mod schedule;
mod search;
mod source_hashes;
mod suite;
mod verdict;

#[cfg(test)]
mod fixture;

pub use baseline::Baseline;
pub use finding::{Finding, Location, Severity};
pub use kind::{Kind, Source};
pub use report::{KindSummary, Report, Status, Unconfirmed};
pub use search::{Event, Options, hunt};
