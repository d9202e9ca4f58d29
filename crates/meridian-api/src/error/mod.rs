//! Errors, and their form in HTTP and gRPC.

pub(crate) mod admin_error;
pub(crate) mod call_error;
pub(crate) mod message_size;
pub(crate) mod protocol_error;
