//! A node's copy of its region, and the Raft group that replicates it.

pub mod clock;
pub mod raft_node;
pub mod region_states;
pub mod replication_status;
pub mod state_history;
pub mod view;
