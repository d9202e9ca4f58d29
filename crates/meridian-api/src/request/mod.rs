//! What is known about a request before it is decoded: its protocol, client, ID and body.

pub(crate) mod body;
pub(crate) mod client;
pub(crate) mod header;
pub(crate) mod protocol;
pub(crate) mod request_id;
