//! Metrics, and the sources of the console's events.

pub mod certificate_metrics;
pub mod event_observer;
pub mod metrics;
pub mod remote_events;
pub mod request_metrics;
pub mod request_observer;
