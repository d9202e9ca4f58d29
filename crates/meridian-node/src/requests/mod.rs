//! The request log: recent client requests, and why each failed one failed. `GET /requests`.

mod encryption_contexts;
pub mod listener;
pub mod log;
mod sampler;
