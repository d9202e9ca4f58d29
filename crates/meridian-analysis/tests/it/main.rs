//! The integration tests, in one program because each is compiled and linked on its own.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod application;
mod key;
