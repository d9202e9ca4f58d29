//! Finds the region and the node that serve a request.

pub mod all_regions;
pub mod generation;
pub mod interception;
pub mod local_region;
pub mod new_region;
mod stream_deadline;
pub mod waiting_node;
