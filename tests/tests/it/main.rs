//! The integration tests, in one program because each is compiled and linked on its own.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[cfg(feature = "rust-sdk")]
mod aws_sdk;
mod canary;
mod config;
mod durability;
mod instant;
mod kill;
mod local;
mod raft_stream;
mod rolling;
mod rotation;
#[cfg(feature = "rust-sdk")]
mod seeded;
mod tonic_example;
