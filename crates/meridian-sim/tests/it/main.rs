//! The integration tests, in one program because each is compiled and linked on its own.

mod causes;
mod every_order;
mod every_sequence;
mod kept;
// A release build has no planted bugs.
#[cfg(debug_assertions)]
mod planted;
mod replays;
mod scenarios;
mod seeds;
mod stories;
