//! What is known about a request before it is decoded: its protocol, client, ID and body.

pub(crate) mod body;
pub(crate) mod client;
pub(crate) mod connection_closer;
pub(crate) mod grpc_timeout;
pub(crate) mod header;
pub(crate) mod lookup;
pub(crate) mod protocol;
pub(crate) mod request_id;
