//! Runs many regions in one thread and in virtual time, and judges what they do.
//!
//! One seed is one run, bit for bit. [`run::run`] draws the regions, the timeline of faults and the
//! operations of clients from it. Raft is modelled, but the rules for keys are the real ones of
//! `meridian-kms`. The [`meridian_judge::Judge`] gets every commit, every fact and every call, and
//! says which promise was broken first.
//!
//! There is no clock, no randomness, no thread and no iteration over a hash map here.

pub mod batch;
pub mod coverage;
pub mod dice;
pub mod event_queue;
pub mod every_order;
pub mod every_sequence;
pub mod planted;
pub mod run;
pub mod scenario;
pub mod shrink;
pub mod wrapping;

mod answers;
mod at_node;
mod call;
mod client;
mod conditions;
mod elections;
mod event;
mod event_log;
mod feeds;
mod group;
mod iam_clients;
mod known_keys;
mod links;
mod needs;
mod nemesis;
mod node;
mod outcome;
mod planned_call;
mod planning;
mod raft;
mod raft_log;
mod stage;
mod ticker;
mod views;
mod wait_checks;
mod words;
mod work;
mod workload;
mod world;
mod wrong;

pub use batch::Batch;
pub use coverage::Coverage;
pub use run::{Plan, Report, run};
pub use scenario::{Performed, Refusal, perform};
pub use shrink::{Shrunk, shrink};
