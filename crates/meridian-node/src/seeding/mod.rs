//! Creates the keys of a seed file.

mod key_seeder;
pub mod progress;
mod seed_check;
mod seed_requests;
