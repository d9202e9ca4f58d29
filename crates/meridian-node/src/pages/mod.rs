//! The HTTP pages of a node: health, regions, metrics, the console and its replays.

pub mod clock;
pub mod console;
pub mod lifecycle;
pub mod metrics;
pub mod replays;
pub mod request_metrics;
pub mod status;
