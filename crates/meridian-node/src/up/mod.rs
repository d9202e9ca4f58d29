//! A whole cluster in one process, as `meridian up` runs it.

pub mod cluster;
pub mod initial_state;
pub mod lifecycle;
pub mod options;
mod origin;
pub mod ports;
pub mod region_starter;
