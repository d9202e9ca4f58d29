//! Faults: the active ones, the service that changes them, and the code that applies them to
//! messages, disks and nodes.

pub mod active_faults;
pub mod chaos_http;
pub mod chaos_service;
pub mod faulty;
pub mod node_disk;
pub mod node_faults;
