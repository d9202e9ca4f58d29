//! The integration tests, in one program because each is compiled and linked on its own.

mod lifecycle;
mod snapshot_file;
