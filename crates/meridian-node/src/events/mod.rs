//! What happens in the cluster, for whoever looks: `GET /events`.

pub mod all_events;
pub mod annotate;
pub mod elsewhere;
pub mod event;
pub mod event_stream;
pub mod observing;
pub mod recent_events;
