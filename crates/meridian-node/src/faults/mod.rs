//! The active faults of a process, and their effects on messages, disks and single calls.

pub mod active_faults;
pub mod injection;
pub mod lasting_effects;
pub mod messages;
pub mod node_disk;
pub mod quiescence;
