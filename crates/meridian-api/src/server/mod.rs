//! Accepts connections, and limits what unauthenticated clients can hold.

mod body_budget;
pub(crate) mod connection;
pub(crate) mod connection_limiter;
mod head_deadline;
mod request_body;
pub(crate) mod serve;
pub(crate) mod socket;
