//! The audit log: its files, and the service that streams it.

mod audit_file;
pub mod audit_log;
pub mod audit_service;
