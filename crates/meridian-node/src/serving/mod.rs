//! Serves the requests of clients at one node.

pub mod authorization;
pub mod blocking_pool;
mod caller_cache;
mod client_call;
mod forward;
mod iam;
mod key_changes;
mod key_watch;
pub mod kms;
mod leader_check;
pub mod operator;
mod other_regions;
mod pinned_views;
pub mod request_preview;
pub mod reset;
pub mod services;
mod tracker;
pub mod wrapping_keys;
pub mod xks_proxies;
mod xks_tls;
