//! CloudTrail records and EventBridge events.

pub(crate) mod auditor;
pub mod cloud_trail;
pub mod event_bridge;
mod other_region;
pub(crate) mod pending_record;
pub(crate) mod query_fields;
mod user_identity;
