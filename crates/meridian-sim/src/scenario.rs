//! Runs scenarios in virtual time: carries out each step when [`meridian_scenario::Performance`]
//! says that it is due.

mod drawn;
mod fit;
mod perform;
mod seeding;
mod tasks;

pub use fit::Refusal;
pub(crate) use perform::world_with_keys;
pub use perform::{Performed, RunOptions, perform};
