//! The integration tests, in one program because each is compiled and linked on its own.

mod json;
mod limits;
mod properties;
mod schema;
mod secrets;
