//! Names, addresses and limits of regions and nodes.

pub mod addresses;
pub mod aws_regions;
pub mod limits;
pub mod members;
pub mod node_name;
