//! Whether a request would succeed now. Every page, command and metric that reports health gets it
//! from `node::check_node`.

pub mod checks;
pub mod node;
pub mod result;
