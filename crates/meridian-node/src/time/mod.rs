//! The emulated clock of a cluster, and what a skip of time has to wait for.

pub mod emulated_clock;
pub mod pending_work;
pub mod timers;
