//! Backward compatibility: translates what earlier releases stored, and what users wrote for them,
//! into the current form. In this crate "old" means release 6ab203b.
//!
//! Only the node and the command line call it, where input comes in and output goes out. The rules
//! about keys, faults and promises see current values only. The one piece that lives elsewhere is
//! the reader of old ciphertexts, `ciphertext/compat.rs` in `meridian-crypto`, because it needs the
//! key material.
//!
//! `docs/upgrading.md` is the user's view, and `tests/releases/` has the fixtures.

pub mod command;
pub mod data;
pub mod fault;
pub mod history;
pub mod log_entry;
pub mod output;
pub mod scenario;
pub mod snapshot;
