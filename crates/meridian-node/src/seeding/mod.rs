//! Creates the keys of a seed file.

pub mod digest;
mod key_seeder;
pub mod progress;
mod region_seeder;
mod seed_check;
