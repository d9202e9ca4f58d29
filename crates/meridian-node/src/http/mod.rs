//! The HTTP routes other than AWS's APIs.

pub mod chaos;
pub mod clock;
pub mod console;
pub mod control;
pub mod emulator_backend;
pub mod events;
pub mod health;
pub mod metrics;
mod operation;
pub mod replays;
