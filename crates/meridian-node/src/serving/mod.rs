//! Answering the calls of clients at one node.

pub mod callers;
pub mod client_call;
pub mod iam;
mod informing;
pub mod injection;
pub mod key_uses;
pub mod kms;
pub mod long_plans;
pub mod operator;
pub mod view;
pub mod wrapping_keys;
pub mod xks_proxies;
pub mod xks_tls;
