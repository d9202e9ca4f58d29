//! The recent events of a cluster, which the console shows.

pub mod all_events;
pub mod annotate;
pub mod event;
pub mod kept_event;
pub mod recent_events;
pub mod uncounted_calls;
