//! The integration tests, in one program because each is compiled and linked on its own.

mod evaluation;
mod policy;
mod properties;
mod signatures;
