//! The service `meridian.v1.Control`. The routes of `http/control.rs` call the same code.

pub mod grpc;
pub mod lifecycle;
pub mod members;
pub mod request_log;
pub mod service;
pub mod status;
