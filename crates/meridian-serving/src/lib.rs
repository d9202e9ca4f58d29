//! Decides how the nodes of a region answer a client's call.
//!
//! When may a node answer from its own state, when must it confirm who leads, when is an error
//! final, who has to be asked first, how often is a plan repeated? [`serve`] decides that at the
//! node that the client has called, [`serve_at_leader`] at the leader, and [`serve_iam`] for IAM and
//! STS. They also decide how long a write waits for other regions. [`view_of`] says which state a
//! request of a given age sees, and [`stale_answer()`] whether that changes its answer.
//!
//! They call a [`KmsNode`] or an [`IamNode`], which is a real one or a simulated one. So the
//! simulator tests the same code that a real node runs.

mod call;
mod error;
mod iam;
mod injected_error;
mod leader;
mod node;
mod other_regions;
mod race;
mod stale_answer;
pub mod time_limits;
mod view;

pub use call::{
    Settled, answer_to, may_answer_at_once, pass_on, refusal_by_fault, serve, serve_at_leader,
    settle,
};
pub use error::CallError;
pub use iam::serve_iam;
pub use leader::barrier;
pub use node::{Attempt, IamNode, IamResult, KmsNode, Leader, Link, Member, NotCommitted, Peers};
pub use stale_answer::{StaleAnswer, stale_answer};
pub use view::{PastStates, RequestView, Views, view_of};
