//! The HTTP routes other than AWS's APIs.

pub mod chaos;
pub mod clock;
pub mod console;
pub mod emulator_backend;
pub mod events;
pub mod health;
mod host_check;
pub mod lifecycle;
pub mod members;
pub mod replays;
pub mod requests;
pub mod status;
