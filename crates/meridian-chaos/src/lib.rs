//! Says what an active fault does to a message, a node, a call, a read or a fact.
//!
//! A [`Fault`] is an effect at a place until it ends. The schema says which effect can be at which
//! place. The node and the simulator ask the active [`Faults`] what they do right now: the
//! [`LinkEffects`] of a message, the [`Condition`] of a node, the [`CallEffects`] of a call, the
//! age of the view that a read sees, whether a proposal is lost, whether a fact is held back. There
//! is no clock and no randomness here: the time and the [`Odds`] come in as arguments.

mod action;
mod authentication_error;
mod calls;
mod check;
mod condition;
mod delay;
pub mod explain;
mod fact_summary;
mod fault;
mod faults;
#[cfg(test)]
mod fixture;
mod key_names;
mod leader;
mod link_effects;
mod odds;
mod profile;
mod queue;
mod quorum;
mod region_index;
mod replication;
mod service;
mod staleness;
mod streams;
mod words;

pub use authentication_error::AuthenticationError;
pub use calls::{CallEffects, IncomingCall, Stage};
pub use check::{FaultError, Nodes, UNAVAILABLE};
pub use condition::{Condition, ProposalFate};
pub use fact_summary::FactSummary;
pub use fault::{Fault, When};
pub use faults::{Faults, every_region_id};
pub use key_names::{call_key_names, key_names, request_key, short_key_name, with_alias_prefix};
pub use link_effects::LinkEffects;
pub use meridian_proto::FaultKind;
pub use meridian_proto::v1::fault::{At, Effect};
pub use meridian_proto::v1::stale::Part;
pub use odds::Odds;
pub use profile::Profile;
pub use queue::Queue;
pub use replication::{ReplicationDelay, ReplicationMessage};
pub use service::Service;
pub use staleness::Staleness;
pub use streams::StreamProgress;
pub use words::{brief_words, place_of, words};
