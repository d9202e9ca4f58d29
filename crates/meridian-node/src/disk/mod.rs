//! Data directories: durable file creation, and the files that say whose data they hold.

pub mod durable;
pub mod members_file;
pub mod ownership;
