//! Operations on the cluster itself, and the permissions that they need.

pub mod call_interceptor;
pub mod chaos_service;
pub mod cluster_control;
pub mod control;
pub mod due_work;
pub mod host_check;
pub mod iam_state;
pub mod permissions;
pub mod skip_time;
pub mod verdict;
