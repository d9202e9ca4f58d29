//! What people write in files about a cluster, as data: scenarios, which are timed
//! stories, and in [`seed`] what a cluster begins with.
//!
//! A file is [`read`] into a [`Scenario`], or every mistake in it is named with
//! its place. A [`Performance`] says what is due when and remembers what came
//! of it; a driver does it, in virtual time or on a live cluster, shows the
//! [`View`] that predicates look at, and sums up in an [`ScenarioResult`].
//!
//! There is no clock, no network and no chance here: time comes in as
//! milliseconds since the driver began.
//!
//! | Topic | Start with |
//! |---|---|
//! | the request of a step | `bindings.rs`, then `request.rs` |
//! | the keys of a seed file | `seed/steps.rs` |
//! | `seed import` | `seed/import.rs`; its failover risks: `key/failover.rs` in `meridian-analysis` |
//! | per-test faults | `planned_fault.rs` |

pub mod action;
pub mod answer;
pub mod bindings;
pub mod call;
mod call_defaults;
pub mod condition;
pub mod expectation;
pub mod failover;
pub mod fault_syntax;
pub mod import;
pub mod key;
pub mod key_kind;
pub mod key_name;
pub mod key_overrides;
pub mod key_requests;
pub mod limit;
pub mod nth_call;
pub mod numbers;
pub mod outcome;
pub mod performance;
pub mod planned_fault;
pub mod reading;
pub mod record;
pub mod request;
pub mod scenario;
pub mod schema;
pub mod seed;
pub mod service;
pub mod span;
pub mod step;
pub mod task;
pub mod test_fault;
pub mod view;
pub mod view_tracker;
pub mod writing;

mod check;
mod fault_schema;
mod key_rules;
mod key_version;
mod names;
mod origin;
mod progress;
mod prologue;
mod proto_fields;

pub use action::Action;
pub use answer::{Answer, CallEnd};
pub use bindings::Bindings;
pub use call::Call;
pub use condition::Condition;
pub use expectation::Expectation;
pub use key_rules::{check_alias, key_variable};
pub use key_version::VERSION_WITH_SHARED_KEYS;
pub use limit::{Limit, LimitKind};
pub use nth_call::{CallCounter, NthCall};
pub use numbers::Numbers;
pub use origin::Origin;
pub use outcome::ScenarioResult;
pub use performance::{Performance, Progress};
pub use reading::{Mistake, read, read_with, read_with_seed, read_with_warnings};
pub use record::{Ending, StepRecord};
pub use scenario::Scenario;
pub use span::Span;
pub use step::{Step, Trigger};
pub use task::{Due, Task};
pub use test_fault::{Phase, TestEffect, TestFault};
pub use view::View;
pub use writing::write;
