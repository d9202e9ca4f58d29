//! Names, addresses and limits of regions and nodes.

pub mod addresses;
pub mod limits;
pub mod members;
pub mod node_name;
