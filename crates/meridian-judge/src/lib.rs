//! Checks a recorded run against every promise: how often each was checked, and whether it was
//! kept.
//!
//! A [`History`] comes from the simulator or from a real cluster.
//!
//! Each promise has a file of its own. It reads the events in order, remembers what it needs, and
//! stops at the first event that breaks it. What a region held or knew is what its commits show,
//! not what another region says of it.

pub mod call;
pub mod client_guarantees;
pub mod durations;
pub mod guarantees;
pub mod history;
pub mod key_snapshot;
pub mod linearizable;
pub mod manner;
pub mod narration;
pub mod record;
pub mod verdict;
pub mod wait;

mod acknowledged;
mod ambiguous_replica;
mod bounded_time;
mod bytes_stay_home;
mod call_set;
mod causes;
mod concat;
mod consistency;
mod convergence;
mod decryptable;
mod disturbances;
mod freshness;
mod import_before_rotate;
mod independence;
mod judge;
mod key_model;
mod key_states;
mod materials;
mod mixed_window;
mod never_backwards;
mod observations;
mod one_id;
mod one_primary;
mod reused_ids;
mod sessions;

pub use causes::Cause;
pub use durations::Durations;
pub use judge::{Judge, ONE_STATE_PER_INDEX};
pub use record::{History, HistoryError};
pub use verdict::{CheckCounts, Timings, Verdict, Violation};
